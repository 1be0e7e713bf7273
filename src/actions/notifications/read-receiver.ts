import { X509Certificate } from 'node:crypto';
import type { ReceiverRequest } from '../../api/notifications.ts';
import { AppError } from '../../base/app-error.ts';
import { wrongInput } from '../../base/error-fact.ts';
import { pemContentsOf } from '../../base/pem.ts';
import type { Receiver, ReceiverType } from '../../model/problems/notifications.ts';

const listLengthMax = 100;
const certificateLengthMax = 32_768;
const loginHint =
  'in a user name or password, write % as %25, @ as %40, / as %2F, # as %23 and ? as %3F';

/** A receiver as it is stored, without its secret. No error quotes the URL. Errors: DAEMON_NOTIFY_REFUSED. */
export function readReceiver(name: string, request: ReceiverRequest): Receiver {
  const {
    projects = [],
    severity = 'warning',
    withReleases = false,
    from,
    to = [],
    certificate,
  } = request;
  if (!/^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,62}$/.test(name))
    throw refusal(
      `${JSON.stringify(name)} is not a valid name`,
      'use up to 63 letters, digits, "_", "." and "-"',
    );
  const url = readUrl(request.url);
  const type = request.type ?? typeOf(url);
  if ((type === 'email') !== url.protocol.startsWith('smtp'))
    throw refusal(
      `the type ${type} does not fit a URL with ${url.protocol}//`,
      'only e-mail uses smtp:// or smtps://',
    );
  if (type === 'ntfy' && !/\/[\w-]{1,64}$/.test(url.pathname))
    throw refusal('the URL does not end with a topic', 'write it as https://ntfy.sh/TOPIC');
  if (type === 'heartbeat' && (projects.length > 0 || withReleases || request.severity !== undefined))
    throw refusal(
      'a heartbeat gets no messages',
      'leave out --app, --severity and --releases',
      '--severity',
    );
  if (projects.length > listLengthMax || to.length > listLengthMax)
    throw refusal(
      `a receiver has at most ${listLengthMax} applications and addresses`,
      'add a second receiver',
    );
  const wrong = projects.find((one) => !/^[a-zA-Z0-9][\w.-]{0,254}$/.test(one));
  if (wrong !== undefined)
    throw refusal(
      `${JSON.stringify(wrong)} is not the name of an application`,
      'give --app once for each',
      '--app',
    );
  const receiver = { type, url: url.href, projects, severity, withReleases };
  if (type === 'email')
    return { ...receiver, mail: { ...readMail(url, { from, to }), ...readCertificate(certificate) } };
  if (from !== undefined || to.length > 0 || certificate !== undefined)
    throw refusal(
      '--from, --to and --certificate only apply to e-mail',
      'use a URL such as smtp://mail.example.com:587',
    );
  return receiver;
}

/** The settings that somebody has chosen for a receiver, as far as they fit the URL and the type of a request. */
export function fittingSettings(former: Receiver, request: ReceiverRequest): Partial<ReceiverRequest> {
  const { projects, severity, withReleases, mail } = former;
  const formerUrl = new URL(former.url);
  const url = readUrl(request.url);
  const isTypeChosen = former.type !== typeOf(formerUrl) && typeOf(url) === typeOf(formerUrl);
  const type = request.type ?? (isTypeChosen ? former.type : typeOf(url));
  return {
    ...(isTypeChosen && { type: former.type }),
    ...(type !== 'heartbeat' && { projects, withReleases, ...(severity !== 'warning' && { severity }) }),
    ...(type === 'email' && {
      ...mail,
      from: mail?.from === loginOf(formerUrl)?.user ? undefined : mail?.from,
    }),
  };
}

function readUrl(text: string): URL {
  if (!/^(?:http|smtp)s?:/i.test(text))
    throw refusal('the URL is not valid', 'it has to begin with https://, http://, smtp:// or smtps://');
  if (!/^[!-~]{1,2000}$/.test(text))
    throw refusal(
      'the URL is not valid',
      'use up to 2,000 ASCII characters; write a space as %20, and é as %C3%A9',
    );
  const url = URL.parse(text);
  // These characters end the host, so the rest of a login that has one becomes a path, a query or a fragment.
  const isLoginCut =
    /^\w+:\/\/[^/?#]*[/?#].*@/.test(text) && (url === null || url.protocol.startsWith('smtp'));
  if (isLoginCut && !/^\w+:\/\/[^?]*\?\w+=/.test(text))
    throw refusal('the login in the URL is not valid', loginHint);
  if (url === null || url.hostname === '')
    throw refusal(
      'the URL is not valid',
      'check its host and its port, as in smtp://mail.example.com:587',
    );
  try {
    loginOf(url);
  } catch {
    throw refusal('the login in the URL is not valid', loginHint);
  }
  return url;
}

export function loginOf({
  username,
  password,
}: URL): { readonly user: string; readonly pass: string } | null {
  if (username === '' && password === '') return null;
  return { user: decodeURIComponent(username), pass: decodeURIComponent(password) };
}

function typeOf({ protocol, hostname, pathname }: URL): ReceiverType {
  if (protocol.startsWith('smtp')) return 'email';
  if (/^hooks\.slack(?:-gov)?\.com$/.test(hostname)) return 'slack';
  // Discord takes Slack's format at a path of its own.
  if (/(?:^|\.)discord(?:app)?\.com$/.test(hostname))
    return pathname.endsWith('/slack') ? 'slack' : 'discord';
  return hostname.startsWith('ntfy.') ? 'ntfy' : 'webhook';
}

function readMail(
  url: URL,
  given: { from: string | undefined; to: readonly string[] },
): NonNullable<Receiver['mail']> {
  if (url.search !== '' || url.hash !== '' || url.pathname.length > 1)
    throw refusal(
      'the URL of a mail server ends with its port',
      'give the addresses with --to and --from',
      '--to',
    );
  const { to } = given;
  if (to.length === 0) throw refusal('e-mail needs an address to go to', 'add --to ADDRESS', '--to');
  const user = loginOf(url)?.user ?? '';
  const from = given.from ?? (isAddress(user) ? user : undefined);
  if (from === undefined) throw refusal('e-mail needs a sender', 'add --from ADDRESS', '--from');
  const wrong = [from, ...to].find((one) => !isAddress(one));
  if (wrong !== undefined)
    throw refusal(`${JSON.stringify(wrong)} is not an e-mail address`, 'write each as name@example.com');
  return { from, to: [...new Set(to)] };
}

/** A key in the same file is not stored. */
function readCertificate(text: string | undefined): { readonly certificate?: string } {
  if (text === undefined) return {};
  try {
    const { certificates } = pemContentsOf(text.length > certificateLengthMax ? '' : text);
    const certificate = certificates.map((one) => new X509Certificate(one).toString()).join('');
    if (certificate !== '') return { certificate };
  } catch {
    // It is refused like a file without a certificate.
  }
  throw refusal(
    'the certificate is not valid',
    'give a PEM file of up to 32 kB, with -----BEGIN CERTIFICATE-----',
  );
}

function isAddress(text: string): boolean {
  return /^[\w.+'=-]{1,64}@[a-z\d][a-z\d.-]{0,252}$/i.test(text);
}

function refusal(message: string, hint: string, flag?: string): AppError {
  return new AppError({ code: 'DAEMON_NOTIFY_REFUSED', message, hint, fact: wrongInput(flag) });
}
