import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { NodeObjects } from '../model/assignment.ts';
import type { Net } from '../net/net.ts';
import type { NodeFacts } from '../wire/session.ts';
import type { Reporter } from './report.ts';

type HostParts = {
  readonly net: Net;
  readonly clock: Clock;
  readonly log: Log;
  readonly facts: NodeFacts;
  readonly reporter: Reporter;
  readonly agent: { readonly objects: NodeObjects; readonly hasHeard: boolean };
};

const checkMs = 30_000;

/** Tells the manager about changes of the host's network. */
export class HostWatch {
  subnets: readonly string[];
  readonly #parts: HostParts;
  /** As JSON; null: not reported in this session. */
  #reportedPorts: string | null = null;
  #cancel = (): void => undefined;

  constructor(parts: HostParts) {
    this.#parts = parts;
    this.subnets = parts.facts.hostSubnets;
  }

  /** Reports and returns the subnets that the host can reach by other routes: a VPN may have connected. */
  async refresh(): Promise<readonly string[]> {
    const now = await this.#parts.net.hostSubnets();
    if (JSON.stringify(now) !== JSON.stringify(this.subnets)) {
      this.subnets = now;
      this.#parts.reporter.reportNode({ hostSubnets: now });
    }
    this.reportPorts();
    await this.reportOverlay();
    return now;
  }

  /** The manager learns which published ports don't answer on this node, so that users can ask for the reason. */
  reportPorts(): void {
    const { net, reporter, agent } = this.#parts;
    if ((agent.objects.nodes?.length ?? 0) < 2) return;
    const { portProblems } = net.status();
    const text = JSON.stringify(portProblems);
    if (text === this.#reportedPorts) return;
    this.#reportedPorts = text;
    reporter.reportNode({ portProblems });
  }

  /** The manager learns whether networks can span this node, if it is a manager that can use that. */
  async reportOverlay(): Promise<void> {
    const { facts, net, reporter, agent } = this.#parts;
    const { nodes } = agent.objects;
    if (facts.address === undefined || !agent.hasHeard || nodes === undefined) return;
    const support = await net.overlaySupport();
    const known = nodes.find((one) => one.id === facts.nodeId);
    if (
      support !== null &&
      (known?.publicKey !== support.publicKey || known.acceptsDirect !== support.acceptsDirect)
    )
      reporter.reportNode({ overlay: support });
  }

  /** A new session has begun. */
  reopen(): void {
    this.#reportedPorts = null;
  }

  checkLater(): void {
    const { clock, log } = this.#parts;
    const check = (): void => {
      this.refresh().catch((error: unknown) =>
        log.warn('agent.host-not-read', { error: String(error) }),
      );
      this.checkLater();
    };
    this.#cancel = clock.after(checkMs, check, true);
  }

  close(): void {
    this.#cancel();
  }
}
