import { testUsedShopFrom } from './used-shop.ts';

testUsedShopFrom('df04ae64');
