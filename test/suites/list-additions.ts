// Prints a line for each long test that the change concerns: `runs NAME` if CI runs it, and otherwise `left-out NAME`.
import { additionsOfCheckout } from './chosen.ts';

const { chosen, leftOut } = additionsOfCheckout();
for (const name of chosen) console.log(`runs ${name}`);
for (const name of leftOut) console.log(`left-out ${name}`);
