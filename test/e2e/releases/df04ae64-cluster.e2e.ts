import { testClusterUpgradeFrom } from './cluster.ts';

testClusterUpgradeFrom('df04ae64', 'embedded');
