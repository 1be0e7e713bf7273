import { checkLinksOnNode } from '../../api/own-dirs.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { cleanPath } from '../../base/clean-path.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { refusalOf } from '../../base/refusal.ts';
import { permitCommand, permitText } from '../../model/confine/permits.ts';
import { pathOf } from '../../model/data/mount-kinds.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import { boundDevice } from '../../model/machine-survey.ts';
import type { Project } from '../../model/project.ts';
import { answersOf, type AskingParts, askNodes } from '../ask-nodes.ts';
import { type Holdings, permitsOf } from '../confine/holdings.ts';
import { defaultDirOf } from '../confine/own-dir.ts';
import type { Context } from '../context.ts';

/*
 * A node refuses to mount a path that a link leads out of an own directory. These checks ask before a container stops.
 */

type Parts = AskingParts & Holdings & Pick<Context, 'daemon'>;

type Question = {
  readonly projectName: string;
  /** The directory that a deployment is about to give the application. */
  readonly ownDir?: string | undefined;
  readonly paths: readonly string[];
  /** An admin is adding the permits for these paths. */
  readonly isVouched?: boolean;
  readonly isDryRun: boolean;
  readonly signal: AbortSignal;
};

type Untrusted = { readonly path: string; readonly isExposed: boolean; readonly hostname: string };

type Mounting = Pick<PreparedDeployment, 'files' | 'ownDir'> & {
  readonly project: Pick<Project, 'name' | 'services' | 'volumes'>;
};

const answerMsMax = 10_000;

/**
 * Checks the mounts of services that are about to start. Returns warnings for the other services, whose containers
 * keep what they have mounted. Errors: those of `refusalOf`, with ENGINE_MOUNT_SOURCE.
 */
export async function refuseUntrustedLinks(
  parts: Parts,
  { project, files = {}, ownDir }: Mounting,
  {
    starting,
    ...call
  }: Pick<Question, 'isDryRun' | 'signal'> & { readonly starting: readonly string[] },
): Promise<Diagnostic[]> {
  const mounts = Object.entries(project.services).flatMap(([name, { volumes = [] }]) =>
    volumes.flatMap((mount, index) => {
      const source = pathOf(mount) ?? boundDevice(project.volumes?.[mount.source ?? '']?.driver_opts);
      return source === undefined || Object.hasOwn(files, source)
        ? []
        : { name, index, source: cleanPath(source) };
    }),
  );
  const paths = mounts.map((one) => one.source);
  const untrusted = await noteLinksOnNodes(parts, { ...call, projectName: project.name, ownDir, paths });
  const found = mounts.flatMap(({ name, index, source }): Diagnostic[] => {
    const link = untrusted.find((one) => one.path === source);
    if (link === undefined) return [];
    return [
      {
        severity: starting.includes(name) ? 'error' : 'warning',
        code: 'ENGINE_MOUNT_SOURCE',
        message:
          `service ${name}: ${source} on ${link.hostname} leads through a link out of the application's ` +
          'directory',
        hint: hintFor(project.name, link),
        path: `services.${name}.volumes[${index}]`,
        line: 0,
        column: 0,
      },
    ];
  });
  const errors = found.filter((one) => one.severity === 'error');
  if (errors.length > 0) throw refusalOf(errors);
  return found;
}

/** The same for a restart of these services; none means all. */
export async function refuseLinksOfRestart(
  parts: Parts,
  {
    projectName,
    services: names,
  }: { readonly projectName: string; readonly services: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  const chosen = parts.queries
    .services(projectName)
    .filter(({ name }) => names.length === 0 || names.includes(name));
  const project = {
    name: projectName,
    services: Object.fromEntries(chosen.map((one) => [one.name, one.spec])),
  };
  await refuseUntrustedLinks(
    parts,
    { project },
    { starting: Object.keys(project.services), isDryRun: true, signal },
  );
}

/**
 * Tells the nodes which paths are about to be used, and which have a permit. Returns the paths that the nodes of the
 * application would refuse. A node that is down or too old only refuses a path when a container starts.
 */
export async function noteLinksOnNodes(parts: Parts, question: Question): Promise<Untrusted[]> {
  const { queries } = parts;
  const { projectName, isDryRun, signal } = question;
  const project = queries.get('project', projectName);
  const guardedDir = question.ownDir ?? project?.ownDir;
  const dir = guardedDir ?? defaultDirOf(parts, projectName);
  const inDir = (paths: readonly string[]): string[] => [
    ...new Set(paths.filter((one) => isWithin(dir, one))),
  ];
  const wanted = inDir(question.paths);
  if (wanted.length === 0) return [];
  const nodes = queries.all('node');
  const usedOn = (nodeId: string): string[] =>
    inDir((queries.get('node', nodeId)?.data ?? []).map((one) => one.source));
  const permits = permitsOf(parts, projectName).filter((one) => one.kind === 'path');
  const body = {
    dir,
    isToGuard: guardedDir !== undefined,
    wanted,
    permitted: inDir(permits.map((one) => one.value)),
    isVouched: question.isVouched === true,
    isDryRun,
  };
  const answers = answersOf(
    await askNodes(parts, {
      nodes,
      msMax: answerMsMax,
      signal,
      ask: (node, late) =>
        node.call(checkLinksOnNode, { body: { ...body, used: usedOn(node.id) } }, late),
    }),
  );
  const withData = nodes.filter(({ id }) => usedOn(id).length > 0);
  const concerned = withData.length > 0 ? withData : nodes;
  return concerned.flatMap(({ id, hostname }) =>
    (answers.get(id) ?? []).map((one) => ({ ...one, hostname })),
  );
}

function hintFor(projectName: string, { path, isExposed }: Untrusted): string {
  if (isExposed)
    return 'a container may have made that link, so remove it; to use another disk, mount the disk at that place';
  const permit = permitText({ kind: 'path', value: path });
  return `remove the link; if an admin has made it, an admin can run: ${permitCommand(projectName, [permit])}`;
}
