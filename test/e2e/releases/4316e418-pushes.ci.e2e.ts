import { decisionsOf, testPushesAfter } from './pushes.ts';

// 0.7.0 decides about these repositories as 0.6.0 does.
testPushesAfter(['4316e418'], decisionsOf.df04ae64);
