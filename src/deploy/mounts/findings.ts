import { basename, join } from 'node:path';
import { inspectNode, listNodes } from '../../api/nodes.ts';
import { isWithin } from '../../base/absolute-path.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { isNameOfFile, type ReadMount, sourcesOf } from '../../model/data/mount-kinds.ts';
import { pathExistsSync } from '../../os/sync-files.ts';
import { mountName } from '../../model/data/mount-table.ts';
import { firstOf } from '../../base/units.ts';
import type { Access } from '../access.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { hasError, invalidProject, withSources } from '../project-error.ts';
import { type Way } from './project-mounts.ts';
import type { Answer, Offer } from './sending.ts';

/** What the nodes have said about a path of the project. `unsent`: why its files can't be sent. */
export type Finding = {
  readonly offer: Offer;
  readonly answers: readonly Answer[];
  readonly unsent?: string | undefined;
};

type Reporter = {
  readonly loaded: LoadedProject;
  readonly way: Way;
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
  remarks.push(...missingFiles(findings, reporter), ...differing(findings, reporter));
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
  { loaded, way, isLenient = false, isInRevision }: Reporter,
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
  if (isThere || isLenient || way === 'here' || (isInRevision && unsent === undefined))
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

/** A missing path becomes a directory, which is a mistake if it has the name of a file. */
function missingFiles(findings: readonly Finding[], { loaded, way }: Reporter): Remark[] {
  return findings.flatMap(({ offer: { path, entries }, answers }): Remark[] => {
    const isMissing =
      entries.length === 0 && !pathExistsSync(path) && answers.every((one) => one.result?.wasEmpty);
    if (!isMissing || !isNameOfFile(path)) return [];
    const message =
      `the project has no file ${mountName(path, loaded.deployment.workingDir)}, ` +
      'so the mount gets an empty directory';
    const hint =
      way === 'checkout' && basename(path) === '.env'
        ? 'replace this mount with `env_file: .env`, which gets the variables of `flotilla env set`'
        : way === 'checkout'
          ? 'commit the file; for one that must not be committed, ' +
            'see "Files that must not be committed" in docs/override.md'
          : 'add the file to the project, or remove the mount';
    return [{ path, severity: 'warning', message, hint }];
  });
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
  { loaded: { deployment }, way, mounts }: Reporter,
  isOnNode: (path: string) => Promise<boolean>,
): Promise<Remark[]> {
  const topDir = deployment.workingDir.split('/', 2).join('/');
  const paths: string[] = [];
  for (const path of way === 'remote' ? sourcesOf(mounts, 'data-elsewhere', 'files-elsewhere') : [])
    if (isWithin(topDir, path) && !(await isOnNode(path))) paths.push(path);
  if (paths[0] === undefined) return [];
  const what = paths.length === 1 ? 'is a path' : 'are paths';
  const message = `${firstOf(paths)} ${what} on the node that runs the service; nothing is sent from this machine`;
  return [{ path: paths[0], severity: 'warning', message }];
}

async function pathsWithData({ way, access: { client } }: Reporter): Promise<string[]> {
  if (way !== 'remote') return [];
  const nodes = await client.call(listNodes, {});
  const inspected = await Promise.all(nodes.map(({ id }) => client.call(inspectNode, { node: id })));
  return inspected.flatMap(({ data = [] }) =>
    data.flatMap((one) => (one.kind === 'path' ? one.name : [])),
  );
}
