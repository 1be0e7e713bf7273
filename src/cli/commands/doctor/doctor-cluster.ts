import { getStatus } from '../../../api/status.ts';
import { storeStatus } from '../../../api/store.ts';
import { swarmStatus } from '../../../api/swarm.ts';
import { isAppError } from '../../../base/app-error.ts';
import { causeText, type ClusterProblem } from '../../../model/problems/problem.ts';
import type { Check } from '../../../os/doctor-disk.ts';
import { realClock } from '../../../os/real-clock.ts';
import type { ApiClient } from '../../context.ts';

/** The names that these checks had in version 0.2. All others are named after the type of their subject. */
const names: Readonly<Record<string, string>> = {
  'port-taken': 'published ports',
  'proxy-failed': 'routes',
};

/** The problems of the cluster. null: workers and older daemons have no list. */
export async function clusterChecks(client: ApiClient): Promise<readonly Check[] | null> {
  try {
    return (await client.call(getStatus, {})).problems.map(checkOf);
  } catch (error) {
    if (!isAppError(error)) throw error;
    return null;
  }
}

/** For a node without a list of problems. A daemon that has just started gets a moment to connect. */
export async function sessionChecks(client: ApiClient): Promise<readonly Check[]> {
  for (let triesLeft = 20; ; triesLeft -= 1) {
    const { noSession } = await client.call(swarmStatus, {}).catch((error: unknown) => {
      if (!isAppError(error)) throw error;
      return { noSession: null };
    });
    if (noSession == null) return [];
    const found = `this node has no contact with the leader: ${noSession.why}`;
    if (triesLeft === 0)
      return [{ name: 'cluster', isOk: false, isRequired: true, found, fix: noSession.fix }];
    await realClock.sleep(250);
  }
}

/** Which etcd a manager uses. Without it, a manager that has just started has no list of problems either. */
export async function etcdChecks(client: ApiClient): Promise<readonly Check[]> {
  try {
    const { etcdUrl: found, alarms } = await client.call(storeStatus, {});
    const check = { name: 'etcd', isOk: true, isRequired: false, fix: null };
    return found === undefined || alarms.length > 0 ? [] : [{ ...check, found }];
  } catch (error) {
    if (!isAppError(error)) throw error;
    // Workers and users without the permission have no status.
    if (error.code !== 'MANAGER_STORE_UNAVAILABLE') return [];
    return [
      { name: 'etcd', isOk: false, isRequired: true, found: error.message, fix: error.hint ?? null },
    ];
  }
}

/** Only an etcd that stops all changes fails the command. */
function checkOf(problem: ClusterProblem): Check {
  const { kind, subject, severity, fix } = problem;
  const isEtcd = subject.type === 'store' && subject.name.startsWith('etcd-');
  const plural = ['cluster', 'store'].includes(subject.type)
    ? subject.type
    : `${subject.type.replace(/y$/, 'ie')}s`;
  return {
    name: isEtcd ? 'etcd' : (names[kind] ?? plural),
    isOk: false,
    isRequired: isEtcd && severity === 'critical',
    found: causeText(problem),
    fix,
  };
}
