import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Secret } from '../../../src/base/secret.ts';
import { allRouted } from '../../../src/cluster/view/ingress.ts';
import { ingressCertificates } from '../../../src/cluster/view/ingress-certificates.ts';
import { checkSecretCertificates } from '../../../src/manager/certificates/check-secrets.ts';
import { renewNow } from '../../../src/manager/certificates/commands.ts';
import { legoProblem, orderWithLego } from '../../../src/manager/certificates/lego.ts';
import { dnsProviderNames, readDnsCredentials } from '../../../src/model/ingress/dns-providers.ts';
import { noProxies } from '../../../src/os/outbound/proxy-rules.ts';
import { createKeyPair } from '../../../src/trust/certificate.ts';
import { dayMs } from '../../fakes/host-certificates.ts';
import { ManualClock } from '../../fakes/manual-clock.ts';
import { fc } from '../../property.ts';
import { leader, routed } from './leader.ts';

const dns = { provider: 'desec', secret: 'site' };
const wildcard = { host: '*.shop.test', dns };
const refused = { kind: 'lego', detail: 'desec: 401', notBeforeMs: null };

function dnsLeader() {
  const one = leader();
  return {
    ...one,
    route: async (routes: object[], token = 'first') => {
      await one.manager.control.deploy(routed(routes, `DESEC_TOKEN=${token}\n`));
      await one.advance();
    },
    ordered: () => one.ca.orders.map((order) => order.host),
    served: (host: string) =>
      ingressCertificates(one.store.view()).certificates.find(({ hosts }) => hosts.includes(host))?.pem,
  };
}

describe('orders', () => {
  test('a wildcard is ordered without a probe, serves the hosts below it, and is renewed', async () => {
    const { route, ca, ordered, served, status, advance, store } = dnsLeader();
    ca.miss = { detail: 'it has no DNS record', isCertain: true };
    await route([{ host: 'a.shop.test' }, wildcard, { host: 'b.shop.test', dns }]);
    expect([ordered(), ca.variables]).toEqual([['*.shop.test'], { DESEC_TOKEN: 'first' }]);
    await advance(61 * dayMs);
    expect(ordered()).toEqual(['*.shop.test', '*.shop.test']);
    for (const host of ['*.shop.test', 'a.shop.test', 'b.shop.test']) {
      expect(served(host)).toContain(ca.issued[1]);
      expect(status(host)).toMatchObject({ state: 'valid', problem: null });
    }
    expect(JSON.stringify(allRouted(store.view()))).not.toContain('desec');
  });

  test('a wildcard in redirect_from counts, and covers neither its domain nor deeper names', async () => {
    const { route, ordered } = dnsLeader();
    await route([{ host: 'shop.test', redirect_from: ['*.shop.test'], dns }, { host: 'a.b.shop.test' }]);
    expect(ordered().sort()).toEqual(['*.shop.test', 'a.b.shop.test', 'shop.test']);
  });

  test('a domain and its wildcard are not ordered at once', async () => {
    const { route, ca, ordered } = dnsLeader();
    ca.at = async (step) =>
      step === 'before the validation' ? new Promise(() => undefined) : undefined;
    await route([wildcard, { host: 'shop.test', dns }]);
    expect(ordered()).toHaveLength(1);
  });

  test('a host keeps the wildcard until it has its own certificate', async () => {
    const { route, ca, served } = dnsLeader();
    await route([wildcard, { host: 'a.shop.test' }]);
    ca.at = () => new Promise(() => undefined);
    await route([{ host: 'a.shop.test' }]);
    expect(served('a.shop.test')).toContain(ca.issued[0]);
  });

  test("hosts get their own certificates shortly before a wildcard that can't be renewed expires", async () => {
    const { route, ca, ordered, status, advance } = dnsLeader();
    await route([wildcard, { host: 'a.shop.test' }]);
    ca.hasLego = false;
    await advance(80 * dayMs);
    expect(ordered()).toEqual(['*.shop.test']);
    await advance(8 * dayMs);
    expect(ordered()).toEqual(['*.shop.test', 'a.shop.test']);
    expect(status('a.shop.test')).toMatchObject({ state: 'valid', problem: null });
  });

  test('without lego, no order is spent, and the hosts below the wildcard get their own', async () => {
    const { route, ca, ordered, status, advance } = dnsLeader();
    ca.hasLego = false;
    await route([wildcard, { host: 'a.shop.test' }]);
    expect(ordered()).toEqual(['a.shop.test']);
    expect(status('*.shop.test')?.problem?.hint).toMatch(
      /apt-get install lego.* renew '\*\.shop\.test'$/,
    );
    ca.hasLego = true;
    await advance(60_000);
    expect(status('*.shop.test')?.state).toBe('valid');
  });

  test('new credentials end the back-off, and the same ones do not', async () => {
    const { route, ca, ordered, status } = dnsLeader();
    ca.problem = refused;
    await route([wildcard]);
    expect(status('*.shop.test')?.problem?.message).toContain('desec: 401');
    ca.problem = null;
    await route([{ ...wildcard, sticky: true }]);
    expect(ordered()).toHaveLength(1);
    await route([wildcard], 'second');
    expect([status('*.shop.test')?.state, ca.variables]).toEqual(['valid', { DESEC_TOKEN: 'second' }]);
  });

  test('the next leader orders again', async () => {
    const { route, ca, store, advance, status } = dnsLeader();
    ca.at = async (step) =>
      step === 'before the validation' ? new Promise(() => undefined) : undefined;
    await route([wildcard]);
    ca.at = async () => undefined;
    store.setLeader(false);
    store.setLeader(true);
    await advance();
    expect([status('*.shop.test')?.state, ca.issued.length]).toEqual(['valid', 1]);
  });

  test('`ingress renew` of a host below a wildcard names the wildcard', async () => {
    const one = dnsLeader();
    await one.route([wildcard, { host: 'a.shop.test' }]);
    await expect(renewNow('a.shop.test', one)).rejects.toMatchObject({
      hint: "flotilla domain renew '*.shop.test'",
    });
  });
});

describe('credentials', () => {
  test('they are read like an env file', () => {
    expect(
      readDnsCredentials(
        'desec',
        '# DNS\r\n\r\nexport DESEC_TOKEN="a=b#$c"\r\nDESEC_TTL =\t60 # seconds',
      ),
    ).toEqual({
      variables: { DESEC_TOKEN: 'a=b#$c', DESEC_TTL: '60' },
    });
  });

  test.for([
    ['desec', 'DESEC_TOKEN_FILE=/private'],
    ['desec', 'DESEC_TOKEN=a\nLD_PRELOAD=/private'],
    ['desec', 'DESEC_TOKEN=a\nPATH=/private'],
    ['desec', 'DESEC_TOKEN=a\nLEGO_DEPLOY_HOOK=/private'],
    ['desec', 'DESEC_TOKEN=private\0'],
    ['desec', 'private'],
    ['desec', 'DESEC_TOKEN=“private”'],
    ['desec', 'DESEC_TOKEN='],
    ['exec', 'EXEC_PATH=/private'],
    ['route53', 'AWS_REGION=eu-west-1'],
    ['route53', 'AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=a\nAWS_REGION=private.test/'],
    ['gcloud', 'GCE_SERVICE_ACCOUNT={"type":"service_account","token_uri":"http://private.test"}'],
  ] as const)('%s refuses %j, and does not quote it', ([provider, text]) => {
    const read = readDnsCredentials(provider, text);
    expect(read).toHaveProperty('message');
    expect(JSON.stringify(read)).not.toContain('private');
  });

  test('no provider takes a file, a program or a URL, or works without credentials', async () => {
    for (const provider of dnsProviderNames)
      expect(readDnsCredentials(provider, '')).toMatchObject({
        hint: expect.not.stringMatching(/FILE|PATH|DIR|URL|HOOK|PROFILE|CONFIG|undefined/),
      });
    const line = fc.oneof(
      fc.string(),
      fc.string().map((value) => `DESEC_TOKEN=${value}`),
    );
    await fc.assert(
      fc.property(fc.array(line), (lines) => {
        const read = readDnsCredentials('desec', lines.join('\n'));
        if ('variables' in read) expect(Object.keys(read.variables)).toEqual(['DESEC_TOKEN']);
      }),
    );
  });

  test('a deployment is checked before anything changes', async () => {
    const checked = await leader().manager.control.check(routed([wildcard], 'DESEC_TOKN=a'));
    expect(checkSecretCertificates(checked, 'shop', 0)).toMatchObject([
      { code: 'TRUST_BAD_DNS_CREDENTIALS', path: 'services.web.x-ingress[0].dns.secret' },
    ]);
  });
});

describe('lego', () => {
  test.for([
    [
      '2026/01/02 10:00:00 [INFO] x\n2026/01/02 10:00:01 Could not obtain certificates:\n\tGET /?key=top%2Fsecret top/secret\n',
      { kind: 'lego', detail: 'Could not obtain certificates: GET /?key=*** ***' },
    ],
    ['2026/01/02 10:00:01 unrecognized DNS provider: cloudflare\n', { kind: 'legoProvider' }],
    [
      '2026/01/02 10:00:01 hetzner: some credentials information are missing: HETZNER_API_KEY\n',
      { kind: 'legoProvider' },
    ],
    [
      '2026-01-02T10:00:01.000000000Z ERROR Error error="acme: error: 429 :: urn:ietf:params:acme:error:rateLimited :: too many, retry after 1970-01-02 00:00:00 UTC"\n',
      { kind: 'rateLimited', notBeforeMs: dayMs },
    ],
  ] as const)('the failure in %j', ([output, expected]) => {
    expect(legoProblem(output, ['top/secret', '1'], 0)).toMatchObject(expected);
  });

  // Debian has version 4, which test/e2e/ingress/wildcard.e2e.ts runs.
  test('version 5 gets its flags behind the command, and the proxy; no file outlasts a run', async () => {
    const home = mkdtempSync('/dev/shm/lego-');
    onTestFinished(() => rmSync(home, { recursive: true }));
    const [program, dir] = [join('/tmp', `lego-${process.pid}`), join(home, 'runs')];
    onTestFinished(() => rmSync(program));
    writeFileSync(
      program,
      `#!/bin/sh
[ "$2" = --help ] && echo --domains && exit
echo "$* | $DESEC_TOKEN $HTTPS_PROXY $LEGO_CA_CERTIFICATES |" accounts/*/*/* >${home}/seen
/bin/mkdir certificates; echo chain >certificates/_.shop.test.crt; echo key >certificates/_.shop.test.key`,
    );
    chmodSync(program, 0o700);
    mkdirSync(join(dir, 'of-a-killed-daemon'), { recursive: true });
    const ordered = await orderWithLego(
      {
        host: '*.shop.test',
        provider: 'desec',
        variables: { DESEC_TOKEN: 'token' },
        accountKey: createKeyPair().privateKey,
        signal: new AbortController().signal,
      },
      {
        program,
        dir,
        settings: { directory: 'https://ca.test:8443/dir', email: null, rootFile: '/root.pem' },
        proxies: { ...noProxies, httpsProxy: new Secret('http://proxy.test') },
        clock: new ManualClock(),
      },
    );
    expect([ordered, readdirSync(dir)]).toEqual([{ chain: 'chain\n', privateKey: 'key\n' }, []]);
    const [flags, variables, files] = readFileSync(join(home, 'seen'), 'utf8').trim().split(' | ');
    expect(flags).toMatch(/^run .*--account-id=flotilla .*--domains=\*\.shop\.test --dns=desec$/);
    expect(variables).toBe('token http://proxy.test /root.pem');
    expect(files).toBe(
      'accounts/ca.test_8443/flotilla/account.json accounts/ca.test_8443/flotilla/flotilla.key',
    );
  });
});
