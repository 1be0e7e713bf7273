import type { GitSettings, putGitSource } from '../../api/git.ts';
import { AppError } from '../../base/app-error.ts';
import { randomId } from '../../base/ids.ts';
import type { ValueOf } from '../../base/shape.ts';
import { homeProjectOf } from '../../model/confine/names.ts';
import { isPermitted } from '../../model/confine/permits.ts';
import { parseGitUrl } from '../../model/git.ts';
import type { Caller } from '../caller.ts';
import { permitsOf } from '../confine/holdings.ts';
import { notPermitted } from '../confine/refusal.ts';
import type { ManagerContext } from '../context.ts';
import { checkProjectName } from '../projects/sources.ts';
import { found, requestRun, sourceRecords, type StoredSource } from './records.ts';
import { generateKey } from './remote.ts';
import { newWebhookSecret } from './webhooks.ts';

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
  { user }: Caller,
): Promise<ValueOf<typeof putGitSource.response.shape>> {
  const { queries, records, daemon, random, clock } = context;
  checkProjectName(project);
  if (homeProjectOf(project) !== project) throw badRequest(`the name ${project} is reserved for tests`);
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
  const outside = body.files?.find((one) => /^$|^\/|(?:^|\/)\.\.(?:\/|$)/.test(one));
  if (outside !== undefined)
    throw badRequest(`${JSON.stringify(outside)} is not a path inside the repository`);
  const isSsh = remote.value.kind === 'ssh';
  if (body.token && remote.value.kind !== 'http') throw badRequest('a token needs an http or https URL');
  if (body.sshKey && !isSsh) throw badRequest('a deploy key needs an ssh URL');
  checkRemoved(project, before?.settings ?? {}, body);
  const wanted = changed(before, body);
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
  const run = await records.edit((table) => {
    const present = table.get(sourceRecords, project);
    if (isUpdate) found(present, project);
    else checkNew(project, present !== null, queries.records(sourceRecords).length);
    const source = {
      ...changed(present, added),
      id: present?.id ?? id,
      ...(key && { publicKey: key.publicKey }),
    };
    if (JSON.stringify(source).length > settingsBytesMax)
      throw new AppError({
        code: 'BASE_LIMIT',
        message: `the settings are larger than ${settingsBytesMax} bytes`,
      });
    table.put(sourceRecords, project, source);
    // The server doesn't know a new key yet.
    if (key !== null) return null;
    return requestRun(table, project, {
      trigger: isUpdate ? 'update' : 'add',
      createdMs: clock.nowMs(),
    });
  });
  return { run, webhookUrl, webhookSecret, publicKey: key?.publicKey };
}

/** A URL starts afresh with what was known of its server. Credentials never follow it to another one. */
function changed(before: StoredSource | null, body: GitSettings): Omit<StoredSource, 'id'> {
  const old = before?.settings ?? { pollMs: 60_000 };
  const serverOf = (url: string = ''): string => {
    const remote = parseGitUrl(url);
    return remote.ok ? remote.value.server : '';
  };
  const isMoved = body.url !== undefined && serverOf(body.url) !== serverOf(old.url);
  const merged = (key: 'variables' | 'secrets') =>
    Object.fromEntries(
      Object.entries({ ...old[key], ...body[key] }).filter(([, value]) => value !== null),
    );
  const logins = [...(old.logins ?? []), ...(body.logins ?? [])].map(
    (one) => [one.registry, one] as const,
  );
  const settings = {
    ...old,
    ...(isMoved ? { token: '', username: '', sshKey: '' } : {}),
    ...body,
    ...(body.hasWebhook === false ? { webhookSecret: undefined } : {}),
    variables: merged('variables'),
    secrets: merged('secrets'),
    logins: [...new Map(logins).values()],
  };
  return {
    ...(body.url === undefined ? before : {}),
    publicKey: isMoved || body.sshKey !== undefined ? undefined : before?.publicKey,
    settings,
  };
}

function checkRemoved(project: string, old: GitSettings, { variables, secrets }: GitSettings): void {
  const known = Object.keys({ ...old.variables, ...old.secrets });
  const [unknown] =
    Object.entries({ ...variables, ...secrets }).find(
      ([name]) => (variables?.[name] ?? secrets?.[name] ?? null) === null && !known.includes(name),
    ) ?? [];
  if (unknown !== undefined)
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: `${project} has no variable or secret ${unknown}`,
      hint: `it has: ${known.join(', ') || 'none'}`,
    });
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

function badRequest(message: string): AppError {
  return new AppError({ code: 'DAEMON_BAD_REQUEST', message });
}
