import { testClusterUpgradeFrom } from './cluster.ts';

testClusterUpgradeFrom('1640a609', 'embedded');
