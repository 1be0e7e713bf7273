import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { GitSettings } from '../../api/git.ts';
import { AppError } from '../../base/app-error.ts';
import { isRecord } from '../../base/record.ts';
import { isFollowedTag } from '../../model/git-tags.ts';
import { limitedJson } from '../../base/json-limits.ts';

export type Webhook = {
  /** By their names in lower case. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly body: Buffer;
};

const skewMsMax = 5 * 60_000;

/** In the form of GitLab's signing tokens. The others take any text. */
export function newWebhookSecret(): string {
  return `whsec_${randomBytes(32).toString('base64')}`;
}

/**
 * Returns what identifies the delivery. That is only taken from what is signed: a replay can have any other header.
 * Errors: DAEMON_WEBHOOK_REFUSED.
 */
export function verifyWebhook({ headers, body }: Webhook, secret: string, nowMs: number): string {
  const header = (name: string): string => String(headers[name] ?? '');
  const hexOf = (signed: Buffer): string => createHmac('sha256', secret).update(signed).digest('hex');
  // GitLab with a signing token: Standard Webhooks.
  if (header('webhook-signature') !== '') {
    const [id, timestamp] = [header('webhook-id'), header('webhook-timestamp')];
    const key = secret.startsWith('whsec_')
      ? Buffer.from(secret.slice('whsec_'.length), 'base64')
      : secret;
    const expected = createHmac('sha256', key)
      .update(`${id}.${timestamp}.`)
      .update(body)
      .digest('base64');
    if (
      !header('webhook-signature')
        .split(' ')
        .some((one) => isSame(one, `v1,${expected}`))
    )
      throw wrongSignature();
    if (Math.abs(nowMs - Number(timestamp) * 1000) <= skewMsMax) return digestOf(id);
    throw new AppError({
      code: 'DAEMON_WEBHOOK_REFUSED',
      message: 'the webhook was not sent within five minutes',
    });
  }
  const [hex, payload] = [hexOf(body), payloadOf(body)];
  const isSigned =
    // GitHub and Bitbucket sign the body. Gitea signs the JSON, also if that is the field of a form.
    ['x-hub-signature-256', 'x-hub-signature'].some((name) => isSame(header(name), `sha256=${hex}`)) ||
    (header('x-gitea-signature') !== '' && isSame(header('x-gitea-signature'), hexOf(payload))) ||
    isSame(header('x-gitlab-token'), secret);
  if (isSigned) return digestOf(payload);
  throw wrongSignature();
}

/** `ref`: such as refs/heads/main. `commit`: for an annotated tag, it may be the ID of the tag. */
type Push = { readonly ref: string; readonly commit: string; readonly defaultBranch: unknown };

/** The push that concerns a repository, with the commit that its run is expected to get; null if there is none. */
export function followedPush(
  body: Buffer,
  { branch, tags }: Pick<GitSettings, 'branch' | 'tags'>,
): { readonly commit: string | undefined } | null {
  for (const { ref, commit, defaultBranch } of pushesOf(body)) {
    const [, kind, name = ''] = /^refs\/(heads|tags)\/(.+)$/.exec(ref) ?? [];
    const wanted = branch || defaultBranch;
    if (
      tags ? kind === 'tags' && isFollowedTag(tags, name) : kind === 'heads' && name === (wanted || name)
    )
      return { commit: !tags && wanted ? commit : undefined };
  }
  return null;
}

/** The branches and tags that got a commit; none for all other events. */
function pushesOf(body: Buffer): Push[] {
  const event = parseJson(payloadOf(body).toString('utf8'));
  const { ref, after, project, repository, push } = isRecord(event) ? event : {};
  // GitHub, Gitea and GitLab use the same keys. Bitbucket lists all branches of a push.
  const changes = isRecord(push) && Array.isArray(push['changes']) ? push['changes'] : null;
  const moved = changes?.map(bitbucketChange) ?? [{ ref, commit: after }];
  const defaultBranch = [project, repository].find(isRecord)?.['default_branch'];
  return moved.flatMap((one) =>
    // Zeros: it was deleted.
    typeof one.ref === 'string' &&
    typeof one.commit === 'string' &&
    /^(?!0+$)[\da-f]{40}$/.test(one.commit)
      ? { ref: one.ref, commit: one.commit, defaultBranch }
      : [],
  );
}

function bitbucketChange(change: unknown): Record<'ref' | 'commit', unknown> {
  const { type, name, target } = isRecord(change) && isRecord(change['new']) ? change['new'] : {};
  return {
    ref: typeof name === 'string' ? `refs/${type === 'branch' ? 'heads' : 'tags'}/${name}` : undefined,
    commit: isRecord(target) ? target['hash'] : undefined,
  };
}

/** The JSON of a webhook, which may be the field of a form. */
function payloadOf(body: Buffer): Buffer {
  if (body.subarray(0, 8).toString() !== 'payload=') return body;
  // Anybody can send this, so the other fields are not parsed.
  const [field] = body.toString('utf8').split('&', 1);
  return Buffer.from(new URLSearchParams(field).get('payload') ?? '');
}

export function wrongSignature(): AppError {
  return new AppError({
    code: 'DAEMON_WEBHOOK_REFUSED',
    message: 'the signature is wrong, or no repository with a webhook has this name',
  });
}

function isSame(given: string, expected: string): boolean {
  const hash = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(hash(given), hash(expected));
}

function digestOf(content: string | Buffer): string {
  return createHash('sha256').update(content).digest('base64url').slice(0, 16);
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(limitedJson(text, 'the webhook'));
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause;
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: 'the body of the webhook is not JSON',
      cause,
    });
  }
}
