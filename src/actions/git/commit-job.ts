import type { GitSettings } from '../../api/git.ts';
import type { BuildLimits, CommitJob } from '../../model/git.ts';
import { AppError } from '../../base/app-error.ts';
import { storedRevision } from '../../cluster/decide/revisions/stored-revision.ts';
import { chooseBuildNode } from '../../manager/build-nodes.ts';
import { generatedFileOf } from '../../model/generated-keys.ts';
import { parentOfPreview } from '../../model/git-previews.ts';
import { memoryNow } from '../../os/machine-usage.ts';
import type { Context } from '../context.ts';
import { storedAppOptions } from '../revisions/app-options.ts';
import { overrideOf, variablesOf } from '../revisions/variables.ts';
import { usualTrialMs } from '../../model/revisions/trial.ts';
import { changedOptionRecords } from '../../model/app-options.ts';
import { generatedFileRecords, includedRecords, tableOf } from './records.ts';
import { storedOrigin } from './uploads/known-code.ts';
import { baseImageRecords } from '../../model/base-images.ts';
import { workingRevision } from '../../cluster/decide/releases/begin-release.ts';
import { sourceOfRevision } from '../../cluster/decide/revisions/kept-source.ts';

/** A container has 1024, so a build only gets much of the CPUs while nothing else wants them. */
const buildCpuShares = 128;
const cpuPeriodUs = 100_000;
const buildMemoryBytesMin = 256 * 1024 * 1024;
/** The part of the machine's memory that a build leaves free. */
const memoryReserveShare = 0.1;

type Machine = {
  readonly totalBytes: number;
  readonly freeBytes: number;
  readonly missing: readonly string[];
};

/** Of a machine that adds its default limits itself. */
const otherMachine: Machine = { totalBytes: 0, freeBytes: 0, missing: ['cpu', 'memory'] };

/** What the process of a run is to do. Errors: DAEMON_GIT_FAILED if no node may build. */
export function commitJobOf(
  { queries, engine, nodeId, clock }: Pick<Context, 'clock' | 'queries' | 'engine' | 'nodeId'>,
  { project, settings }: { readonly project: string; readonly settings: GitSettings },
  place: Pick<CommitJob, 'dir' | 'commit' | 'isUpload'>,
): CommitJob {
  const { buildConstraints: constraints = [] } = settings;
  const builder =
    constraints.length === 0
      ? undefined
      : chooseBuildNode(queries.all('node'), { project, constraints });
  const again =
    place.isUpload === true ? `flotilla deploy -p ${project}` : `flotilla git sync ${project}`;
  if (builder === null)
    throw new AppError({
      code: 'DAEMON_GIT_FAILED',
      message: `no ready node meets the constraints for builds: ${constraints.join(', ')}`,
      hint: `start such a node, or change --build-constraint; then: ${again}`,
    });
  const parent = parentOfPreview(queries, project);
  const isHere = builder === undefined || builder.id === nodeId;
  const working = workingRevision(queries.view(), project);
  const running = working && sourceOfRevision(queries.view(), working);
  const isAfterUpload = place.isUpload !== true && working?.deployment?.upload !== undefined;
  return {
    ...place,
    projectName: project,
    files: settings.files ?? [],
    skipsOverride: settings.skipsOverride === true,
    profiles: settings.profiles ?? [],
    testService: settings.testService || null,
    testHasEgress: settings.testHasEgress,
    pushesImages: settings.pushesImages === true,
    // Only a repository from before version 0.6 lacks the setting, and its pushes have no trial.
    trialMs: settings.trialMs ?? (place.isUpload === true ? usualTrialMs : 0),
    buildLimits: buildLimitsOf(settings, isHere ? machineOf(engine) : otherMachine),
    buildNode: builder && { id: builder.id, hostname: builder.hostname },
    variables: variablesOf(queries, { project }),
    override: overrideOf(queries, project),
    options: storedAppOptions(queries, project),
    changedOptions: queries.record(changedOptionRecords, parent ?? project)?.value,
    fileBeforeDown: queries.record(generatedFileRecords, project)?.value,
    parentFile:
      parent === null
        ? undefined
        : generatedFileOf(storedRevision(queries.view(), parent, null)?.source),
    formerVariables: running?.given,
    formerTests: settings.url === undefined ? running?.leftOut : undefined,
    uploadedDir: isAfterUpload ? storedOrigin(tableOf(queries), project).dir : undefined,
    included: queries.record(includedRecords, project)?.value,
    bases: queries.record(baseImageRecords, project)?.value,
    startedMs: clock.nowMs(),
    testVariables: variablesOf(queries, { project, set: 'tests' }),
  };
}

export function machineOf(engine: Context['engine']): Machine {
  return { ...memoryNow(), missing: engine.info().missingControllers };
}

/** A default that the machine can't enforce is left out. A limit that was asked for makes the build fail instead. */
export function buildLimitsOf(
  { buildCpus = 0, buildMemoryBytes = 0 }: GitSettings,
  machine: Machine,
): BuildLimits {
  const { totalBytes, freeBytes, missing } = machine;
  const spareBytes = Math.max(
    buildMemoryBytesMin,
    Math.floor(freeBytes - totalBytes * memoryReserveShare),
  );
  const memoryBytes = buildMemoryBytes || (missing.includes('memory') ? 0 : spareBytes);
  return {
    ...(missing.includes('cpu') ? {} : { cpuShares: buildCpuShares }),
    ...(buildCpus === 0 ? {} : { cpuPeriodUs, cpuQuotaUs: Math.round(buildCpus * cpuPeriodUs) }),
    ...(memoryBytes === 0 ? {} : { memoryBytes }),
  };
}
