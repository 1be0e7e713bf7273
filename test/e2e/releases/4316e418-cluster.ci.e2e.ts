import { testClusterUpgradeFrom } from './cluster.ts';

testClusterUpgradeFrom('4316e418', 'embedded');
