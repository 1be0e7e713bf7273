import { compareText } from '../../base/compare-text.ts';
import { withoutLogins } from '../../base/shown-url.ts';
import { previewRecords } from '../../model/git-previews.ts';
import { fixOf } from '../../model/problems/fix.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { withRevision } from './bad-deployments.ts';
import { withCauses } from './causes.ts';
import { failingRecords } from './dns-records.ts';
import { withEndedCauses } from './ended-causes.ts';
import { dataLeftBehind, dataOutsideVolumes, publicDatabases, unsavedData } from './exposed-data.ts';
import { recordOf } from '../state/records.ts';
import { type Facts, type Finder, type Finding, idOf } from './finding.ts';
import { lostAddresses, refusedNodes } from './members.ts';
import { closedListeners, lostNodes, takenPorts, wrongClocks } from './nodes.ts';
import { olderData, olderStore } from './older-disks.ts';
import { narrowPaths, silentNetworks } from './paths.ts';
import { failingUpkeep } from './protection.ts';
import { failingReceivers } from './receivers.ts';
import { emptyServices, lostNetworks } from './removed-containers.ts';
import { badCertificates, deadRoutes, failedProxies, failingRoutes } from './routes.ts';
import { adoptions, isRehearsal, unfinishedImports, waitingRestores, withRecovery } from './restores.ts';
import {
  failedGitRuns,
  failingBackups,
  failingJobs,
  pausedRepositories,
  unreachableRepositories,
} from './runs.ts';
import { failedReleases, failedUpdates, failingServices } from './services.ts';
import { unappliedSettings } from './settings.ts';
import { fillingDisks, lowMemories } from './shortages.ts';
import { withSilences } from './silenced.ts';
import { oldStandbyCopies } from './standby.ts';
import { lostQuorum, silentManagers, storeAlarms } from './store.ts';
import { withReboots } from './reboots.ts';
import { failovers, withheldContainers } from './one-writer.ts';
import { awayFromHome } from './away-from-home.ts';
import { machineConflicts } from './conflicts.ts';
import { outdatedFiles } from './project-files.ts';

const finders: readonly Finder[] = [
  lostQuorum,
  silentManagers,
  storeAlarms,
  lostNodes,
  refusedNodes,
  lostAddresses,
  olderData,
  olderStore,
  silentNetworks,
  narrowPaths,
  fillingDisks,
  lowMemories,
  wrongClocks,
  closedListeners,
  takenPorts,
  machineConflicts,
  failingServices,
  withheldContainers,
  failovers,
  emptyServices,
  lostNetworks,
  awayFromHome,
  outdatedFiles,
  failedUpdates,
  failedReleases,
  unappliedSettings,
  dataOutsideVolumes,
  dataLeftBehind,
  unsavedData,
  publicDatabases,
  // Of two problems with the same ID, the later one counts.
  failingRoutes,
  deadRoutes,
  failedProxies,
  badCertificates,
  failingRecords,
  oldStandbyCopies,
  failingJobs,
  failingBackups,
  failingUpkeep,
  waitingRestores,
  adoptions,
  unfinishedImports,
  failedGitRuns,
  pausedRepositories,
  unreachableRepositories,
  failingReceivers,
];

const detailLengthMax = 1_000;

/**
 * Everything that is wrong now: critical problems first, and causes before what follows from them.
 * In: `before`, the last result, which knows when problems without a time of their own were first noticed.
 */
export function findProblems(facts: Facts, before: readonly ClusterProblem[] = []): ClusterProblem[] {
  const noticedMs = new Map(before.map((one) => [one.id, one.sinceMs]));
  const problemOf = (finding: Finding): [string, ClusterProblem] => {
    const { key: _, projectName = null, sinceMs = facts.nowMs, detail, causedBy, ...rest } = finding;
    const id = idOf(finding);
    const { text: fix, actions } = fixOf(finding.fix);
    const problem = {
      id,
      ...rest,
      fix,
      ...(actions.length === 0 ? {} : { actions }),
      // A broken branch is no reason to wake anybody.
      ...(recordOf(facts.view, previewRecords, projectName ?? '') === null
        ? {}
        : { severity: 'warning' as const }),
      projectName,
      sinceMs: Math.min(sinceMs, noticedMs.get(id) ?? facts.nowMs),
      ...(detail === undefined ? {} : { detail: withoutLogins(detail).slice(0, detailLengthMax) }),
      ...(causedBy === undefined ? {} : { causedBy }),
    };
    return [id, problem];
  };
  const isShown = ({ projectName = '' }: Finding): boolean => !isRehearsal(facts.view, projectName);
  const found = finders.flatMap((find) => [...find(facts)].filter(isShown));
  const byId = new Map(withRecovery(facts, found).map(problemOf));
  const explained = withCauses(facts, [...byId.values()]).map((one) => withRevision(facts, one));
  return withSilences(facts, withReboots(facts, withEndedCauses(facts, explained, before))).sort(
    (a, b) => rankOf(a) - rankOf(b) || compareText(a.id, b.id),
  );
}

function rankOf({ severity, causedBy, projectName }: ClusterProblem): number {
  return (
    (severity === 'critical' ? 0 : 4) + (causedBy === undefined ? 0 : 2) + (projectName === null ? 0 : 1)
  );
}
