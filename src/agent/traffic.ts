import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Engine } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import type { AgentEnd, TrafficMessage } from '../wire/session.ts';
import { takeSample } from './sample.ts';

type TrafficParts = {
  readonly clock: Clock;
  readonly log: Log;
  readonly engine: Engine;
  readonly session: Pick<AgentEnd, 'send'>;
  readonly tasks: () => readonly AssignedTask[];
};

/** Answers the leader's questions about what this node's containers and proxy are doing. */
export class Traffic {
  readonly #parts: TrafficParts;

  constructor(parts: TrafficParts) {
    this.#parts = parts;
  }

  receive(message: TrafficMessage): void {
    const { clock, engine, log, session, tasks } = this.#parts;
    if (message.kind === 'ask-idle') return session.send({ ...message, kind: 'idle' });
    if (message.kind !== 'ask-sample') return;
    const traffic = async (): Promise<{ epoch: string; traffic: [] }> => ({ epoch: '', traffic: [] });
    takeSample({ clock, containers: engine.containers, tasks: tasks(), traffic }, message.serviceIds)
      .then((sample) => session.send({ kind: 'sample', round: message.round, sample }))
      .catch((error: unknown) => log.warn('agent.sample-not-taken', { error: String(error) }));
  }
}
