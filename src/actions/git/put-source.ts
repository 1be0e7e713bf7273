import type { GitSettings, putGitSource } from '../../api/git.ts';
import { AppError } from '../../base/app-error.ts';
import { badRequest } from '../../base/bad-request.ts';
import { firstOf } from '../../base/units.ts';
import { droppedPreviews } from './previews/follow-branches.ts';
import { randomId } from '../../base/ids.ts';
import type { ValueOf } from '../../base/shape.ts';
import { workingRevision } from '../../cluster/decide/releases/begin-release.ts';
import { chooseBuildNode, constraintProblem } from '../../manager/build-nodes.ts';
import { isReservedName } from '../../model/confine/names.ts';
import { isPermitted } from '../../model/confine/permits.ts';
import { pauseRecords, runAfterUpdate, type SettingsChange } from '../../model/git.ts';
import { parentOfPreview } from '../../model/git-previews.ts';
import { parseGitUrl } from '../../model/git-urls.ts';
import { clusterGap, warningOf } from '../../model/node-version.ts';
import type { Caller } from '../caller.ts';
import { permitsOf } from '../confine/holdings.ts';
import { notPermitted } from '../confine/refusal.ts';
import type { ManagerContext } from '../context.ts';
import { checkProjectName } from '../projects/project-name.ts';
import {
  found,
  requestRun,
  shownRuns,
  sourceRecords,
  type StoredSource,
  uploadRecords,
} from './records.ts';
import { generateKey } from './remote.ts';
import { runningChoices } from './running-choices.ts';
import { statusTargetOf } from './statuses/git-hosts.ts';
import { newWebhookSecret } from './webhooks.ts';
import { editAppOptions } from '../revisions/app-options.ts';
import { editVariables, type VariablesEdit } from '../revisions/variables.ts';
import { usualTrialMs } from '../../model/revisions/trial.ts';
import { followedTagRecords } from './followed-tag.ts';

const sourcesMax = 100;
const settingsBytesMax = 256 * 1024;

type Put = {
  readonly project: string;
  readonly update?: boolean | undefined;
  readonly body: GitSettings;
};

/** Errors: DAEMON_BAD_REQUEST, DAEMON_GIT_NOT_FOUND, DAEMON_NOT_PERMITTED, CLUSTER_NAME_IN_USE, BASE_LIMIT. */
export async function putSource(
  context: ManagerContext,
  { project, update: isUpdate = false, body }: Put,
  { user, warn }: Caller,
): Promise<ValueOf<typeof putGitSource.response.shape>> {
  const { queries, records, daemon, random, clock } = context;
  checkApplicationName(queries, project);
  const before = isUpdate ? found(queries.record(sourceRecords, project), project).value : null;
  const remote = parseGitUrl(body.url ?? before?.settings.url ?? '');
  if (!remote.ok) throw badRequest(`the URL is invalid: ${remote.message}`);
  const download = { kind: 'download', value: remote.value.host } as const;
  if (
    user?.role === 'deployer' &&
    body.url !== undefined &&
    !isPermitted(permitsOf(context, project), download)
  )
    throw notPermitted(project, download, 'the repository');
  const domain = { kind: 'domain', value: `*.${body.previewDomain}` } as const;
  const isNewDomain =
    Boolean(body.previewDomain) && body.previewDomain !== before?.settings.previewDomain;
  if (user?.role === 'deployer' && isNewDomain && !isPermitted(permitsOf(context, project), domain))
    throw notPermitted(project, domain, 'the previews');
  checkValues(body);
  checkStatusUrl(context, { project, body, user });
  checkTags(context, body);
  const gap = body.trialMs ? clusterGap(queries.all('node'), 'trials') : null;
  if (gap !== null) warn(`DAEMON_NODE_OUTDATED: ${warningOf(gap)}`);
  const isSsh = remote.value.kind === 'ssh';
  if (body.token && remote.value.kind !== 'http') throw badRequest('a token needs an http or https URL');
  if (body.sshKey && !isSsh) throw badRequest('a deploy key needs an ssh URL');
  const wanted = changed(before, body);
  if (body.reportsStatus === true && statusTargetOf(wanted.settings) === null)
    throw badRequest('setting the status of commits needs a token', 'give one with --status-token-file');
  const key = isSsh && !wanted.settings.sshKey ? await generateKey(context, project) : null;
  const isNewHook = wanted.settings.hasWebhook === true && wanted.settings.webhookSecret === undefined;
  const webhookSecret = isNewHook ? newWebhookSecret() : undefined;
  const webhookUrl =
    wanted.settings.hasWebhook === true ? await daemon.git.webhookUrl(project) : undefined;
  const added = {
    ...body,
    ...(key && { sshKey: key.privateKey }),
    ...(webhookSecret && { webhookSecret }),
  };
  const id = randomId(random);
  const dropped = droppedPreviews(queries, project, wanted.settings);
  const started = await records.edit((table) => {
    const present = table.get(sourceRecords, project);
    if (isUpdate) found(present, project);
    else checkNew(project, present !== null, queries.records(sourceRecords).length);
    // A new repository goes on with the settings that `flotilla deploy` was given, or those of a restore.
    const isRestored = workingRevision(queries.view(), project)?.deployment?.restoredFrom !== undefined;
    const running =
      isRestored && body.options?.dir === undefined ? runningChoices(queries, project) : {};
    const chosen = isUpdate ? {} : { ...running, ...table.get(uploadRecords, project)?.settings };
    const source = {
      ...changed(present, { ...chosen, ...added }),
      id: present?.id ?? id,
      ...(key && { publicKey: key.publicKey }),
    };
    checkSettingsSize(source);
    editAppOptions(table, queries, { project, options: body.options });
    // This also stores the repository.
    editVariables(table, queries, { project, changes: changedVariables(body), user, source });
    if (body.tags && body.tags !== present?.settings.tags)
      table.put(followedTagRecords, project, { pattern: body.tags, seen: '' });
    // The server doesn't know a new key yet.
    if (key !== null) return { run: null };
    const createdMs = clock.nowMs();
    if (present === null) return { run: requestRun(table, project, { trigger: 'add', createdMs }) };
    const change = changeOf(present.settings, body);
    const next = runAfterUpdate(shownRuns(queries, project), {
      change,
      isPaused: table.get(pauseRecords, project) !== null,
    });
    if ('reason' in next) return { run: null, noRunBecause: next.reason };
    return { run: requestRun(table, project, { ...next, trigger: 'update', createdMs }) };
  });
  if (dropped.length > 0)
    warn(
      `CLUSTER_DATA_LEFT_BEHIND: this removes the previews of ${firstOf(dropped, 10)}, with their data`,
    );
  const { buildConstraints: constraints = [] } = body;
  if (constraints.length > 0 && chooseBuildNode(queries.all('node'), { project, constraints }) === null)
    warn(`DAEMON_GIT_FAILED: runs will fail until a ready node meets ${constraints.join(', ')}`);
  return { ...started, webhookUrl, webhookSecret, publicKey: key?.publicKey };
}

/** Refuses a name that no repository or upload may deploy. */
export function checkApplicationName(queries: ManagerContext['queries'], project: string): void {
  checkProjectName(project);
  if (isReservedName(project))
    throw badRequest(`the name ${project} is reserved for tests and previews`);
  const parent = parentOfPreview(queries, project);
  if (parent !== null) throw badRequest(`${project} is a preview, and has the settings of ${parent}`);
}

export function checkSettingsSize(source: StoredSource): void {
  if (JSON.stringify(source).length > settingsBytesMax)
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `the settings are larger than ${settingsBytesMax} bytes`,
    });
}

function checkStatusUrl(
  context: ManagerContext,
  { project, body, user }: Pick<Put, 'project' | 'body'> & Pick<Caller, 'user'>,
): void {
  if (!body.statusUrl) return;
  const page = parseGitUrl(body.statusUrl);
  if (!page.ok || page.value.kind !== 'http')
    throw badRequest(
      'the URL for statuses must be the page of the repository, such as https://example.com/team/shop',
    );
  // Otherwise, whoever may change the settings could have a stored token sent to them.
  if (!body.statusToken)
    throw badRequest('a URL for statuses needs its token', 'add --status-token-file');
  const download = { kind: 'download', value: page.value.host } as const;
  if (user?.role === 'deployer' && !isPermitted(permitsOf(context, project), download))
    throw notPermitted(project, download, 'the statuses of commits');
}

function checkTags({ queries }: ManagerContext, { branch, tags }: GitSettings): void {
  if (!tags) return;
  if (branch) throw badRequest('a repository follows either a branch or tags');
  const gap = clusterGap(queries.all('node'), tags.includes('[') ? 'tagSets' : 'followedTags');
  if (gap !== null) throw badRequest(gap.message, gap.hint);
}

function checkValues(body: GitSettings): void {
  // NOTE: not in the shape, whose errors quote the value.
  if (body.webhookSecret !== undefined && !/^[!-~]{16,256}$/.test(body.webhookSecret))
    throw badRequest('the webhook secret must have 16 to 256 characters, without spaces');
  if (/[\0\r\n]/.test(`${body.token}${body.statusToken}`))
    throw badRequest('the token must be one line');
  // The labels of a branch and of its routes have to fit in front of it.
  if ((body.previewDomain ?? '').length > 140)
    throw badRequest('the domain of previews has at most 140 characters');
  const { buildCpus = 0, buildMemoryBytes = 0 } = body;
  if (buildCpus !== 0 && !(buildCpus >= 0.01 && buildCpus <= 10_000))
    throw badRequest('builds need 0.01 to 10000 CPUs');
  if (buildMemoryBytes !== 0 && buildMemoryBytes < 6 * 1024 * 1024)
    throw badRequest('builds need at least 6 MB of memory');
  for (const one of body.buildConstraints ?? []) {
    const problem = constraintProblem(one);
    if (problem !== null)
      throw badRequest(
        `the constraint ${JSON.stringify(one)} is invalid: ${problem}`,
        'for example: node.labels.builds==true',
      );
  }
  checkFiles(body.files);
}

export function checkFiles(files: readonly string[] = []): void {
  const outside = files.find((one) => /^$|^\/|(?:^|\/)\.\.(?:\/|$)/.test(one));
  if (outside !== undefined)
    throw badRequest(`${JSON.stringify(outside)} is not a path inside the repository`);
}

const triggerKeys: readonly string[] = [
  'pollMs',
  'trialMs',
  'hasWebhook',
  'webhookSecret',
  'previews',
  'previewDomain',
  'previewsMax',
  'reportsStatus',
  'statusUrl',
  'statusToken',
];
/** These only matter to a run that has failed without them. The same URL again renews the key of its server. */
const credentialKeys: readonly string[] = [
  'url',
  'branch',
  'tags',
  'username',
  'token',
  'sshKey',
  'logins',
  'buildCpus',
  'buildMemoryBytes',
  'buildConstraints',
];

/** The most far-reaching part of an update. One without any settings asks for a run. */
function changeOf(before: GitSettings, body: GitSettings): SettingsChange {
  const { url = before.url, branch = before.branch, tags = before.tags } = body;
  if (url !== before.url || (branch ?? '') !== (before.branch ?? '')) return 'source';
  if ((tags ?? '') !== (before.tags ?? '')) return 'source';
  const isEmpty = (key: string, value: unknown): boolean =>
    value === undefined ||
    (['variables', 'secrets', 'logins'].includes(key) && Object.keys(Object(value)).length === 0);
  const keys = Object.entries(body).flatMap(([key, value]) => (isEmpty(key, value) ? [] : key));
  if (keys.length === 0) return 'content';
  const others = keys.filter((key) => !triggerKeys.includes(key));
  if (others.length === 0) return 'triggers';
  return others.every((key) => credentialKeys.includes(key)) ? 'credentials' : 'content';
}

/** A URL starts afresh with what was known of its server. Credentials never follow it to another one. */
function changed(
  before: StoredSource | null,
  { options: _storedApart, ...body }: GitSettings,
): Omit<StoredSource, 'id'> {
  const old: GitSettings = before?.settings ?? {
    pollMs: 60_000,
    trialMs: usualTrialMs,
    skipsOverride: true,
    testHasEgress: false,
    reportsStatus: true,
  };
  const serverOf = (url: string = ''): string => {
    const remote = parseGitUrl(url);
    return remote.ok ? remote.value.server : '';
  };
  const isMoved = body.url !== undefined && serverOf(body.url) !== serverOf(old.url);
  const logins = [...(old.logins ?? []), ...(body.logins ?? [])].map(
    (one) => [one.registry, one] as const,
  );
  const settings = {
    ...old,
    ...(isMoved ? { token: '', username: '', sshKey: '', statusUrl: '', statusToken: '' } : {}),
    ...(body.statusUrl === '' && old.statusUrl ? { statusToken: '' } : {}),
    ...(body.statusToken ? { reportsStatus: true } : {}),
    ...(body.tags ? { branch: '' } : {}),
    ...(body.branch ? { tags: '' } : {}),
    ...body,
    ...(body.hasWebhook === false ? { webhookSecret: undefined } : {}),
    variables: {},
    secrets: {},
    logins: [...new Map(logins).values()],
  };
  return {
    ...(body.url === undefined ? before : {}),
    publicKey: isMoved || body.sshKey !== undefined ? undefined : before?.publicKey,
    settings,
  };
}

function changedVariables({ variables = {}, secrets = {} }: GitSettings): VariablesEdit['changes'] {
  return Object.fromEntries(
    Object.keys({ ...variables, ...secrets }).map((name) => {
      const [secret, value = null] = [secrets[name] ?? null, variables[name]];
      return [
        name,
        secret === null ? (value === null ? null : { value }) : { value: secret, isSecret: true },
      ];
    }),
  );
}

function checkNew(project: string, exists: boolean, count: number): void {
  if (exists)
    throw new AppError({
      code: 'CLUSTER_NAME_IN_USE',
      message: `a repository already deploys ${project}`,
      hint: `change its settings with flotilla git update ${project}`,
    });
  if (count >= sourcesMax)
    throw new AppError({ code: 'BASE_LIMIT', message: `there can be ${sourcesMax} repositories` });
}
