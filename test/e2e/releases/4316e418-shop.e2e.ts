import { testUsedShopFrom } from './used-shop.ts';

testUsedShopFrom('4316e418');
