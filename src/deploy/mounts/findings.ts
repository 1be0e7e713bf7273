import { basename, dirname, join, relative } from 'node:path';
import { inspectNode, listNodes } from '../../api/nodes.ts';
import { isWithin } from '../../base/absolute-path.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { isNameOfFile, type ReadMount, sourcesOf, projectDirOf } from '../../model/data/mount-kinds.ts';
import { pathExistsSync } from '../../os/sync-files.ts';
import { mountName } from '../../model/data/mount-table.ts';
import { firstOf } from '../../base/units.ts';
import type { Access } from '../access.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { hasError, invalidProject, withSources } from '../project-error.ts';
import type { Answer, Offer } from './sending.ts';
import { shellWord } from '../../base/shell-word.ts';
import { namesIn } from '../../os/compose-host.ts';
import { runningFiles } from './laptop-files.ts';
import { hasRealFiles } from './project-mounts.ts';
import { isShell, type Origin } from '../origin.ts';

/** What the nodes have said about a path of the project. `unsent`: why its files can't be sent. */
export type Finding = {
  readonly offer: Offer;
  readonly answers: readonly Answer[];
  readonly unsent?: string | undefined;
};

type Reporter = {
  readonly loaded: LoadedProject;
  readonly origin: Origin;
  readonly mounts: readonly ReadMount[];
  readonly access: Access;
  readonly isLenient?: boolean;
  /** The revision has the files, so the leader names those that a node keeps. */
  readonly isInRevision: boolean;
};

type Remark = Pick<Diagnostic, 'severity' | 'message' | 'hint'> & { readonly path: string };

/** Says where containers won't see the project's files. Errors: ProjectError if one would start without them. */
export async function* reportFindings(findings: readonly Finding[], reporter: Reporter): Reporting {
  const { loaded, mounts } = reporter;
  let asked: Promise<string[]> | undefined;
  const isOnNode = async (path: string): Promise<boolean> =>
    (await (asked ??= pathsWithData(reporter))).some((one) => isWithin(one, path));
  const remarks: Remark[] = [];
  for (const one of findings) remarks.push(...(await unsentRemarks(one, reporter, isOnNode)));
  remarks.push(...(await emptyMounts(findings, reporter)), ...differing(findings, reporter));
  remarks.push(...(await filesOfOtherNode(reporter)));
  remarks.push(...(await pathsOfNode(reporter, isOnNode)));
  const diagnostics = remarks.map(({ path, ...remark }): Diagnostic => {
    const { serviceName = '', index = 0 } = mounts.find((one) => one.source === path) ?? {};
    const place = loaded.files.locate(['services', serviceName, 'volumes', String(index)]);
    return { code: 'CLI_REMOTE_MOUNT', line: 0, column: 0, ...place, ...remark };
  });
  if (hasError(diagnostics)) throw invalidProject(diagnostics, loaded.files.reader);
  if (diagnostics.length > 0)
    yield { kind: 'diagnostics', ...withSources(diagnostics, loaded.files.reader) };
}

async function unsentRemarks(
  { offer: { path, entries }, answers, unsent }: Finding,
  { loaded, origin, isLenient = false, isInRevision }: Reporter,
  isOnNode: (path: string) => Promise<boolean>,
): Promise<Remark[]> {
  const shown = mountName(path, loaded.deployment.workingDir);
  const reason =
    unsent ?? (entries.length > 0 ? answers.find((one) => one.result === null)?.error : undefined);
  if (reason === undefined) return [];
  if (answers.length === 0)
    return [
      {
        path,
        severity: 'warning',
        message: `${shown} stays on this node, with the services that mount it: ${reason}`,
      },
    ];
  const isThere = answers.some(({ result }) => result?.wasEmpty === false) || (await isOnNode(path));
  const nodes = answers.map((one) => one.hostname).join(', ');
  // A node that has not answered gets the files of the revision later.
  if (isThere || isLenient || origin.directory === 'node' || (isInRevision && unsent === undefined))
    return [
      {
        path,
        severity: 'warning',
        message: `${shown} is not sent, so ${nodes} keeps the files that it has: ${reason}`,
      },
    ];
  return [
    {
      path,
      severity: 'error',
      message: `${nodes} would not get the files in ${shown}: ${reason}`,
      hint: 'copy the files into an image; for data, use a named volume or an absolute path on the node',
    },
  ];
}

/** Names the mounts that get no files. A writable one usually begins like that, unless it has the name of a file. */
async function emptyMounts(findings: readonly Finding[], reporter: Reporter): Promise<Remark[]> {
  const { loaded, origin, mounts } = reporter;
  const readOnly = origin.namesEmptyMounts ? sourcesOf(mounts, 'source') : [];
  const missing = findings.flatMap(({ offer: { path, entries }, answers }) =>
    entries.length === 0 && !pathExistsSync(path) && answers.every((one) => one.result?.wasEmpty)
      ? path
      : [],
  );
  const paths = [
    ...missing.filter((path) => isNameOfFile(path) || readOnly.includes(path)),
    ...(origin.files === 'disk'
      ? readOnly.filter((one) => pathExistsSync(one) && !hasRealFiles(one))
      : []),
  ];
  const remarks: Remark[] = [];
  for (const path of paths) {
    const shown = mountName(path, loaded.deployment.workingDir);
    const lacking = isNameOfFile(path) ? 'file' : 'files in';
    const message = `the project has no ${lacking} ${shown}, so the mount gets an empty directory`;
    const hint =
      origin.directory === 'snapshot' && basename(path) === '.env'
        ? 'replace this mount with `env_file: .env`, which gets the variables of `flotilla env set`'
        : origin.toSend(
            shellWord(relative(projectDirOf(loaded.deployment), path)),
            loaded.deployment.project.name,
          );
    // Files that a commit has removed are meant to go.
    const isIgnored = loaded.source.ignoredMounts?.includes(path) === true;
    const isDropped = isIgnored || (loaded.source.isJailed === true && isBehindBrokenLink(path));
    const cause = isIgnored
      ? `Git ignores what ${shown} holds`
      : `the link to ${shown} leads to no file of the project`;
    if (isDropped && (await runningFiles(loaded, path, reporter.access)).length > 0)
      remarks.push({
        path,
        severity: 'error',
        message: `${cause}, so the mount would lose the files that it has now`,
        hint: `${hint}; if they should go, remove the mount`,
      });
    else remarks.push({ path, severity: 'warning', message, hint });
  }
  return remarks;
}

/** In a cluster, a shell on another manager may have the compose file, but not the files that it mounts. */
async function filesOfOtherNode({
  loaded,
  origin,
  mounts,
  access,
  isLenient,
}: Reporter): Promise<Remark[]> {
  const missing =
    isShell(origin) && isLenient !== true
      ? sourcesOf(mounts, 'source').filter((one) => !pathExistsSync(one))
      : [];
  const remarks: Remark[] = [];
  for (const path of missing) {
    if ((await runningFiles(loaded, path, access)).length === 0) continue;
    if ((await access.client.call(listNodes, {}, access.signal)).length < 2) return [];
    const shown = mountName(path, loaded.deployment.workingDir);
    remarks.push({
      path,
      severity: 'warning',
      message: `this machine has no ${shown}, so the mount loses the files that it has now`,
      hint: `to get them back: flotilla compose -p ${loaded.deployment.project.name} rollback`,
    });
  }
  return remarks;
}

function isBehindBrokenLink(path: string): boolean {
  if (pathExistsSync(path)) return false;
  return namesIn(dirname(path)).has(basename(path)) || isBehindBrokenLink(dirname(path));
}

function differing(
  findings: readonly Finding[],
  { loaded: { deployment }, isInRevision }: Reporter,
): Remark[] {
  const kept = findings.flatMap(({ offer: { path, entries }, answers }) => {
    const named = new Set(
      entries.flatMap((one) => (!isInRevision || one.claim === 'untracked' ? one.name : [])),
    );
    return answers.flatMap(({ hostname, result }) =>
      (result?.differing ?? [])
        .filter((name) => named.has(name))
        .map((name) => ({
          path,
          hostname,
          shown: mountName(join(path, name), deployment.workingDir),
        })),
    );
  });
  if (kept[0] === undefined) return [];
  const names = [...new Set(kept.map((one) => one.shown))];
  const nodes = [...new Set(kept.map((one) => one.hostname))].join(', ');
  const isOne = names.length === 1 && /^[\w./@+-]+$/.test(names[0] ?? '');
  const command = `flotilla compose -p ${deployment.project.name} send ${isOne ? names[0] : 'FILE'}`;
  return [
    {
      path: kept[0].path,
      severity: 'warning',
      message:
        `${firstOf(names)} ${names.length === 1 ? 'is' : 'are'} not sent to ${nodes}: a file is only sent if it is ` +
        "under version control (`git add`), and if the node's copy is still the one that it got last",
      hint: `to send a file all the same: ${command}`,
    },
  ];
}

/** Paths such as `../media` or `~/certs` look like those of the caller's machine. */
async function pathsOfNode(
  { loaded: { deployment }, origin, mounts }: Reporter,
  isOnNode: (path: string) => Promise<boolean>,
): Promise<Remark[]> {
  const topDir = deployment.workingDir.split('/', 2).join('/');
  const paths: string[] = [];
  for (const path of origin.directory === 'remote'
    ? sourcesOf(mounts, 'data-elsewhere', 'files-elsewhere')
    : [])
    if (isWithin(topDir, path) && !(await isOnNode(path))) paths.push(path);
  if (paths[0] === undefined) return [];
  const what = paths.length === 1 ? 'is a path' : 'are paths';
  const message = `${firstOf(paths)} ${what} on the node that runs the service; nothing is sent from this machine`;
  return [{ path: paths[0], severity: 'warning', message }];
}

async function pathsWithData({ origin, access: { client } }: Reporter): Promise<string[]> {
  if (origin.directory !== 'remote') return [];
  const nodes = await client.call(listNodes, {});
  const inspected = await Promise.all(nodes.map(({ id }) => client.call(inspectNode, { node: id })));
  return inspected.flatMap(({ data = [] }) =>
    data.flatMap((one) => (one.kind === 'path' ? one.name : [])),
  );
}
