import { testClusterUpgradeFrom } from './cluster.ts';

testClusterUpgradeFrom('4068f098', 'embedded');
