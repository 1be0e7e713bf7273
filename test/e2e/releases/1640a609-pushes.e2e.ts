import { decisionsOf, testPushesAfter } from './pushes.ts';

testPushesAfter(['1640a609'], decisionsOf['1640a609']);
