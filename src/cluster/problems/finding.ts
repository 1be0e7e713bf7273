import type { DataGroup } from '../../model/data/data-hold.ts';
import type { CertificateStatus } from '../../model/ingress/certificate.ts';
import type { Fix } from '../../model/problems/fix.ts';
import type { ProblemKind } from '../../model/problems/kinds.ts';
import type { ReceivedReport } from '../../model/problems/node-report.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import type { RouteHistory } from '../../model/problems/route-history.ts';
import type { Now } from '../schedules/timetable.ts';
import type { View } from '../state/view.ts';

/** All that problems are derived from. */
export type Facts = Now & {
  readonly view: View;
  /** By node ID. Nodes that are down, slow or of version 0.2 have none. */
  readonly reports: ReadonlyMap<string, ReceivedReport>;
  /** By route ID: one from each proxy that had requests for it. */
  readonly histories: ReadonlyMap<string, readonly RouteHistory[]>;
  /** Why proxies don't serve the routes. `node` is a host name. */
  readonly proxyErrors: readonly {
    readonly node: string;
    readonly code: string;
    readonly message: string;
    readonly hint: string | null;
  }[];
  /** By application: why the leader keeps failing to poll its repository. */
  readonly pollErrors: ReadonlyMap<string, string>;
  /** The addresses that DNS has for the hosts of routes; only while a node is down. */
  readonly hostRecords?: ReadonlyMap<string, readonly string[]>;
  /** Data outside volumes that has just been looked for. That of the reports can be a minute old. */
  readonly ownData?: ReceivedReport['ownData'];
  /** Says which other operation keeps a standby copy of this data waiting. Only the leader knows that. */
  readonly copyObstacleOf?: (group: DataGroup) => string | undefined;
  readonly hasQuorum: boolean;
  /** The members of the store that don't answer the leader. */
  readonly silentMembers: readonly {
    readonly id: string;
    readonly address: string | null;
    /** Whether the leader has a connection to it; undefined with etcd, where it needs none. */
    readonly isConnected: boolean | undefined;
  }[];
  /** By host. */
  readonly certificates: ReadonlyMap<string, CertificateStatus>;
};

/** A problem as a finder yields it. Without `sinceMs`, it counts from when it was first noticed. */
export type Finding = Omit<
  ClusterProblem,
  'id' | 'sinceMs' | 'projectName' | 'detail' | 'causedBy' | 'fix' | 'actions'
> & {
  readonly kind: ProblemKind;
  readonly fix: string | Fix;
  /**
   * Identifies it among the problems of its subject; by default, its kind. Kinds that turn into each
   * other share one.
   */
  readonly key?: string;
  readonly projectName?: string | undefined;
  readonly sinceMs?: number | undefined;
  readonly detail?: string | undefined;
  readonly causedBy?: string | undefined;
};

export type Finder = (facts: Facts) => Iterable<Finding>;

export function idOf({ subject, kind, key = kind }: Pick<Finding, 'subject' | 'kind' | 'key'>): string {
  return `${subject.type}/${subject.name}/${key}`;
}
