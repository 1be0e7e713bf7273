import { aftercare } from './aftercare.ts';
import { testUpgradeFrom } from './one-machine.ts';

testUpgradeFrom('4068f098', aftercare);
