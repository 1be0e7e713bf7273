import { testUsedShopFrom } from './used-shop.ts';

testUsedShopFrom('1640a609');
