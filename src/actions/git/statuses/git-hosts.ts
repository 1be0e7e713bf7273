import type { GitSettings } from '../../../api/git.ts';
import { AppError } from '../../../base/app-error.ts';
import { isTemporaryStatus, retryAfterMs } from '../../../base/failure.ts';
import { shorten } from '../../../base/shorten.ts';
import { programVersion } from '../../../base/version.ts';
import { webPageOf } from '../../../model/git-urls.ts';
import { fetchOutside } from '../../../os/outbound/outbound.ts';
import type { Context } from '../../context.ts';
import type { CommitStatus } from './commit-status.ts';

export type HostKind = 'gitea' | 'gitlab' | 'github';

/** `page`: the address of the repository in a browser. */
export type StatusTarget = { readonly page: string; readonly token: string };

type StatusRequest = { readonly kind: HostKind; readonly url: string; readonly body: object };

/** GitHub's limit. */
const descriptionLengthMax = 140;
const reasonBytesMax = 2000;
const gitlabRootLengthMax = 3;
const redirectsMax = 3;

const githubStates = { running: 'pending', deployed: 'success', failed: 'failure', stopped: 'error' };
const gitlabStates = { running: 'running', deployed: 'success', failed: 'failed', stopped: 'canceled' };

/** null: the repository reports no statuses. The token for fetching is only sent to the server of its URL. */
export function statusTargetOf(settings: GitSettings): StatusTarget | null {
  const { reportsStatus = false, url = '', statusUrl = '', statusToken = '' } = settings;
  const token = statusToken || (statusUrl === '' ? (settings.token ?? '') : '');
  const page = webPageOf(statusUrl || url);
  return reportsStatus && token !== '' && page !== null ? { page, token } : null;
}

/** One request for each kind of host that the server may be. */
export function statusRequests(page: string, status: CommitStatus): StatusRequest[] {
  const { origin, hostname, pathname } = new URL(page);
  const parts = pathname.split('/').filter((one) => one !== '');
  const { commit, ref, name, state, link } = status;
  const common = { description: shorten(status.description, descriptionLengthMax), target_url: link };
  const rootOf = (length: number): string => [origin, ...parts.slice(0, length)].join('/');
  const asGithub = (kind: HostKind, api: string): StatusRequest => ({
    kind,
    url: `${api}/repos/${parts.slice(-2).join('/')}/statuses/${commit}`,
    body: { ...common, state: githubStates[state], context: name },
  });
  const asGitlab = (rootLength: number): StatusRequest => ({
    kind: 'gitlab',
    url: `${rootOf(rootLength)}/api/v4/projects/${parts.slice(rootLength).join('%2F')}/statuses/${commit}`,
    body: { ...common, state: gitlabStates[state], name, ref },
  });
  if (hostname === 'github.com') return [asGithub('github', 'https://api.github.com')];
  if (hostname === 'gitlab.com') return [asGitlab(0)];
  // Both may be served below a path. GitLab has nested groups, so its own path may end at any of the first parts.
  const rootLengthMax = Math.max(0, parts.length - 2);
  return [
    asGithub('gitea', `${rootOf(rootLengthMax)}/api/v1`),
    ...Array.from({ length: Math.min(rootLengthMax, gitlabRootLengthMax) + 1 }, (_, length) =>
      asGitlab(length),
    ),
    asGithub('github', `${origin}/api/v3`),
  ];
}

/**
 * Returns the kind of host that has taken the status. `known`: the result of an earlier call.
 * Errors: DAEMON_GIT_FAILED, and those of the connection.
 */
export async function postStatus(
  { proxies, clock }: Pick<Context, 'proxies' | 'clock'>,
  { page, token, known }: StatusTarget & { readonly known: HostKind | undefined },
  status: CommitStatus,
  signal: AbortSignal,
): Promise<HostKind> {
  const refusals: Response[] = [];
  for (const { kind, url, body } of statusRequests(page, status)) {
    if (kind !== (known ?? kind)) continue;
    const headers = {
      authorization: `Bearer ${token}`,
      accept: 'application/json',
      'content-type': 'application/json',
      'user-agent': `flotilla/${programVersion}`,
    };
    const request = { method: 'POST', headers, body: JSON.stringify(body), signal, reasonBytesMax };
    const response = await following(url, (address) => fetchOutside(proxies, address, request));
    // GitLab refuses the state that a status already has.
    if (response.ok || (await response.text()).includes('Cannot transition status')) return kind;
    refusals.push(response);
  }
  throw refusalOf(refusals, { host: new URL(page).host, nowMs: clock.nowMs() });
}

/** Follows the redirects of a renamed repository. The request has the token, so it never goes to another server. */
async function following(url: string, send: (url: string) => Promise<Response>): Promise<Response> {
  let address = new URL(url);
  for (let count = 0; ; count += 1) {
    const response = await send(address.href);
    const next = URL.parse(response.headers.get('location') ?? '', address.href);
    const isMoved = [301, 307, 308].includes(response.status) && next?.origin === address.origin;
    if (!isMoved || count === redirectsMax) return response;
    address = next;
  }
}

function refusalOf(
  refusals: readonly Response[],
  { host, nowMs }: { readonly host: string; readonly nowMs: number },
): AppError {
  const code = 'DAEMON_GIT_FAILED';
  // GitHub also answers 403 when it limits the rate. GitLab answers 409 while it changes another status of the commit.
  const busy = refusals.find(
    ({ status, headers }) =>
      isTemporaryStatus(status) ||
      status === 409 ||
      headers.has('retry-after') ||
      headers.get('x-ratelimit-remaining') === '0',
  );
  if (busy !== undefined)
    return new AppError({
      code,
      message: `${host} answers with status ${busy.status}`,
      isTemporary: true,
      retryAfterMs: retryAfterMs(busy.headers.get('retry-after'), nowMs),
    });
  const denied = refusals.find(({ status }) => status === 401 || status === 403);
  const message =
    denied === undefined
      ? `${host} answers with status ${refusals[0]?.status}: it is not GitHub, GitLab or Gitea, ` +
        'or the token may not set statuses'
      : `the token may not set statuses at ${host} (status ${denied.status})`;
  return new AppError({ code, message, isTemporary: false });
}
