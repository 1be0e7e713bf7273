/** Prints the last line of a run, `N passed, N failed`, and returns its exit code. A run without a case has failed. */
export function printTotals(passed: number, failed: number): number {
  if (!(passed + failed > 0)) {
    console.log('FAIL no case has run');
    return printTotals(0, 1);
  }
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}
