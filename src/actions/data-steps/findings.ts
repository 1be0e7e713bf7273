import type { Gap, LastBackup } from '../../model/backups/records.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { warn } from './backup-steps.ts';
import type { Command } from './command.ts';

/** A backup that remembers what it lacks and what it has warned of, so that `status` can list that. */
export type NotingCommand = Command & {
  readonly noteGaps: (gaps: readonly Gap[]) => void;
  readonly findings: () => Pick<LastBackup, 'lacks' | 'warnings'>;
};

/** The findings have to fit into one record. */
const findingsMax = 20;
const lengthMax = 1_000;

export function noting(command: Command): NotingCommand {
  const lacks = new Set<string>();
  const warnings = new Set<string>();
  const report = (event: ChangeEvent): void => {
    if (event.kind === 'warning') warnings.add(event.message);
    command.report(event);
  };
  const bounded = (all: ReadonlySet<string>): string[] =>
    [...all].slice(0, findingsMax).map((one) => one.slice(0, lengthMax));
  return {
    ...command,
    report,
    noteGaps: (gaps) => {
      for (const { data, advice } of gaps) {
        lacks.add(data);
        warn({ report }, `the backup lacks ${data}: ${advice}`);
      }
    },
    findings: () => ({ lacks: bounded(lacks), warnings: bounded(warnings) }),
  };
}
