import { decisionsOf, testPushesAfter } from './pushes.ts';

testPushesAfter(['df04ae64'], decisionsOf.df04ae64);
