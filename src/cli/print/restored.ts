import { assert } from '../../base/assert.ts';
import { flag, number, object, parseTolerant } from '../../base/shape.ts';

const shape = object({ changedMs: number, isSwarm: flag, isAutolocked: flag });

/** What `store restore` has done, and what comes next. `dir`: '' for the store of this machine. */
export function restoredText(report: unknown, dir: string): string {
  const parsed = parseTolerant(shape, report, 'report');
  assert(parsed.kind === 'parsed', 'the command and store-ops are of one version');
  const { changedMs, isSwarm, isAutolocked } = parsed.value;
  return [
    `Restored the state of ${new Date(changedMs).toISOString()}${dir === '' ? '' : ` in ${dir}`}.`,
    ...(dir === '' ? [] : ['A daemon uses it once it is the directory "store" in its FLOTILLA_ROOT.']),
    'Start the daemon. If all nodes were lost, this restores the data of all backup schedules: flotilla backup recover',
    ...(isSwarm ? ['To let other nodes return or join, run: flotilla swarm init'] : []),
    ...(isAutolocked
      ? [
          'Autolock is enabled, with the key from the time of the backup. To show it: flotilla swarm unlock-key',
        ]
      : []),
    '',
  ].join('\n');
}
