import { decisionsOf, testPushesAfter } from './pushes.ts';

// 0.6.0 has replaced the decisions of 0.5.0 with its own, and those stay.
testPushesAfter(['1640a609', 'df04ae64'], decisionsOf.df04ae64);
