import { testClusterUpgradeFrom } from './cluster.ts';

testClusterUpgradeFrom('9a7bd0f6', 'embedded');
