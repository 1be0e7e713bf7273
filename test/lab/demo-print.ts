export function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Prints the duration and the result of the action. */
export async function timed(action: () => Promise<string>): Promise<void> {
  const beganMs = performance.now();
  const text = await action();
  print(`  ${((performance.now() - beganMs) / 1000).toFixed(1).padStart(5)} s  ${text}`);
}
