import { testUpgradeFrom } from './one-machine.ts';

testUpgradeFrom('1640a609');
