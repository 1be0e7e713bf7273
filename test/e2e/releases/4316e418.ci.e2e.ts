import { testUpgradeFrom } from './one-machine.ts';

testUpgradeFrom('4316e418');
