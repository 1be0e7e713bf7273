import { testUpgradeFrom } from './one-machine.ts';
import { teamwork } from './teamwork.ts';

testUpgradeFrom('9a7bd0f6', teamwork);
