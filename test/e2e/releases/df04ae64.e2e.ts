import { testUpgradeFrom } from './one-machine.ts';

testUpgradeFrom('df04ae64');
