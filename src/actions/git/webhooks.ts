import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { AppError } from '../../base/app-error.ts';
import { isRecord } from '../../base/record.ts';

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
  const hex = createHmac('sha256', secret).update(body).digest('hex');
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
  const isSigned =
    isSame(header('x-hub-signature-256'), `sha256=${hex}`) ||
    isSame(header('x-gitea-signature'), hex) ||
    isSame(header('x-gitlab-token'), secret);
  if (isSigned) return digestOf(body);
  throw wrongSignature();
}

/** The branch that got a commit; null for all other events. The three servers use the same keys. */
export function pushOf(
  body: Buffer,
): { readonly branch: string; readonly commit: string; readonly defaultBranch: unknown } | null {
  const text = body.toString('utf8');
  const event = parseJson(
    text.startsWith('payload=') ? (new URLSearchParams(text).get('payload') ?? '') : text,
  );
  const { ref, after: commit, project, repository } = isRecord(event) ? event : {};
  const branch = typeof ref === 'string' ? /^refs\/heads\/(.+)$/.exec(ref)?.[1] : undefined;
  // Zeros: the branch was deleted.
  if (branch === undefined || typeof commit !== 'string' || !/^(?!0+$)[\da-f]{40}$/.test(commit))
    return null;
  return { branch, commit, defaultBranch: [project, repository].find(isRecord)?.['default_branch'] };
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
    return JSON.parse(text);
  } catch (cause) {
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: 'the body of the webhook is not JSON',
      cause,
    });
  }
}
