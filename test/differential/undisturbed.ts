let resumptions = 0;
process.on('SIGCONT', () => (resumptions += 1));

/** Repeats work that has gone wrong while this process was suspended, as by Ctrl-Z: its deadlines have passed. */
export async function undisturbed<T>(
  work: () => Promise<T>,
  isGood: (result: T) => boolean,
): Promise<T> {
  for (;;) {
    const before = resumptions;
    try {
      const result = await work();
      if (resumptions === before || isGood(result)) return result;
    } catch (error) {
      if (resumptions === before) throw error;
    }
  }
}
