import type { VolumeObject } from '../model/objects.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Random } from '../base/random.ts';
import type { Engine } from '../engine/engine.ts';
import type { AgentMemory } from './memory.ts';
import type { Reporter } from './report.ts';
import type { TaskResources } from './task-resources.ts';
import type { Traffic } from './traffic.ts';

/** What the driver of a task works with. */
export type DriverParts = {
  readonly engine: Engine;
  readonly hostname: string;
  /** The path of the node that a volume is bound to, if any. */
  readonly deviceOf: (volumeName: string) => string | undefined;
  /** The record under which the leader wants an anonymous volume kept, if it does. */
  readonly keptAs: (volumeName: string) => VolumeObject | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Random;
  readonly resources: Pick<
    TaskResources,
    | 'fetch'
    | 'prepare'
    | 'adjust'
    | 'connect'
    | 'withdraw'
    | 'disconnect'
    | 'release'
    | 'networkChanged'
    | 'isWarmingUp'
  >;
  readonly memory: Pick<AgentMemory, 'task' | 'setTask'>;
  readonly reporter: Pick<Reporter, 'report'>;
  readonly traffic: Pick<Traffic, 'whenDrained'>;
  /** Its container has begun to listen on the ports of its routes. */
  readonly onListening: () => void;
  /** Nothing of the task is left on this node. */
  readonly onGone: () => void;
};
