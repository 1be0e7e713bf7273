import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { addImage, addIndex, types } from '../../fakes/registry.ts';
import { withReferrersApi } from '../../fakes/registry-profiles.ts';
import { privateSigstore } from '../../signing/keyless.ts';
import { type OwnImages, ownImages } from '../product/own-images.ts';
import { useOwnImages, useWorld } from '../product/use-world.ts';
import { eventually, type World } from '../product/world.ts';
import { hasMicromamba, noMicromamba } from '../programs.ts';
import { makeKeyPair, supplyChainPrograms } from './supply-chain.ts';

let world: World;
let images: OwnImages;
useWorld((made) => (world = made));
useOwnImages((made) => (images = made));

/** Each has another ID. */
const make = (name: string, text: string, tag = '1', from = images): string =>
  from.make(name, { tag, config: { Cmd: ['sh', '-c', `echo ${text}; exec sleep 600`] } });

async function refusal(args: readonly string[], cwd = world.dir): Promise<string> {
  const { code, stdout, stderr } = await world.run(args, { cwd });
  expect(code, `${args.join(' ')}\n${stdout}${stderr}`).not.toBe(0);
  return stderr;
}

function post(socket: string, path: string, body: object): Promise<{ status: number; text: string }> {
  return new Promise((resolve, reject) => {
    const headers = { 'content-type': 'application/json' };
    request(
      { socketPath: join(world.dir, 'run', socket), method: 'POST', path, headers },
      (response) => {
        response
          .toArray()
          .then((parts) => resolve({ status: response.statusCode ?? 0, text: parts.join('') }), reject);
      },
    )
      .on('error', reject)
      .end(JSON.stringify(body));
  });
}

describe('with cosign', () => {
  const env = { COSIGN_PASSWORD: 'correct horse' };
  const hosts: Record<string, string> = {};
  let [bin, server, modern]: [string, ChildProcess?, OwnImages?] = [''];

  const cosign = (...args: string[]) =>
    promisify(execFile)(join(bin, 'cosign'), args, {
      cwd: world.dir,
      // Whatever it might ask of Sigstore's services ends at the fake registry.
      env: {
        ...env,
        HOME: world.dir,
        HTTPS_PROXY: images.registry.url,
        TUF_MIRROR: images.registry.url,
      },
    });

  beforeAll(async () => {
    if (!hasMicromamba) return;
    bin = await supplyChainPrograms();
    await cosign('generate-key-pair');
    const emptyRoot = { mediaType: 'application/vnd.dev.sigstore.trustedroot+json;version=0.1' };
    writeFileSync(join(world.dir, 'root.json'), JSON.stringify(emptyRoot));
    modern = await ownImages();
    withReferrersApi(modern.registry);
    hosts['with'] = modern.registry.host;
    const addr = (hosts['without'] = '127.0.0.1:20000');
    const storage = { filesystem: { rootdirectory: join(world.dir, 'registry') } };
    writeFileSync(
      join(world.dir, 'registry.yml'),
      JSON.stringify({ version: 0.1, storage, http: { addr } }),
    );
    server = spawn('docker-registry', ['serve', join(world.dir, 'registry.yml')], {
      stdio: 'ignore',
      env: { ...process.env, OTEL_TRACES_EXPORTER: 'none' },
    });
    await eventually(() => fetch(`http://${addr}/v2/`).then(Boolean, () => false), Boolean);
  }, 300_000);
  afterAll(async () => {
    server?.kill();
    await modern?.close();
  });

  test.for([
    ['without', 'true'],
    ['without', 'false'],
    ['with', 'true'],
  ] as const)(
    'each verifies what the other signs, in a registry %s the referrers API, new format: %s',
    async ([api, isNew], { skip }) => {
      skip(!hasMicromamba, noMicromamba);
      const name = `${hosts[api]}/both/${isNew}:1`;
      const format = `--new-bundle-format=${isNew}`;
      const own = makeKeyPair(world.dir, 'own');
      const verifyByCosign = (key: string) =>
        cosign(
          'verify',
          '--key',
          key,
          format,
          '--insecure-ignore-tlog',
          '--trusted-root=root.json',
          name,
        );
      await world.ok(['tag', 'busybox', name]);
      await world.ok(['push', name]);
      expect(await refusal(['image', 'verify', '--key', 'cosign.pub', name])).toContain('is not signed');

      await world.ok(['image', 'sign', '--key', own.key, format, name]);
      await verifyByCosign(own.pub);
      await expect(verifyByCosign('cosign.pub')).rejects.toThrow();
      expect(await refusal(['image', 'verify', '--key', 'cosign.pub', name])).toContain('expected key');

      await cosign(
        'sign',
        '--key=cosign.key',
        '--use-signing-config=false',
        '--tlog-upload=false',
        format,
        name,
      );
      expect((await world.ok(['image', 'verify', '--key', 'cosign.pub', name])).stdout).toMatch(
        /^Verified \S+@sha256:\w{64}: signed by key \w{12}\n$/,
      );
      // A further signature keeps the others.
      await world.ok(['image', 'sign', '--key', makeKeyPair(world.dir, 'third').key, format, name]);
      await verifyByCosign('cosign.pub');
      await world.ok(['image', 'verify', '--key', own.pub, name]);
      expect(
        [...(modern?.registry.manifests.keys() ?? [])].filter((one) => one.includes(':sha256-')),
      ).toEqual([]);
    },
  );

  test.for([
    ['P-384', 'sha384', 'true'],
    ['P-521', 'sha512', 'false'],
  ])(
    'each verifies what the other signs with an imported %s key',
    async ([namedCurve, hash, isNew], { skip }) => {
      skip(!hasMicromamba, noMicromamba);
      const { privateKey } = generateKeyPairSync('ec', { namedCurve });
      writeFileSync(
        join(world.dir, 'imported.pem'),
        privateKey.export({ format: 'pem', type: 'pkcs8' }),
      );
      await cosign('import-key-pair', '--key=imported.pem', '-o', hash);
      const [ours, theirs] = ['ours', 'theirs'].map((one) => `${hosts['without']}/${one}/${hash}:1`);
      for (const name of [ours, theirs]) {
        await world.ok(['tag', 'busybox', name]);
        await world.ok(['push', name]);
      }
      const format = `--new-bundle-format=${isNew}`;
      await cosign(
        'sign',
        `--key=${hash}.key`,
        '--use-signing-config=false',
        '--tlog-upload=false',
        format,
        theirs,
      );
      await world.ok(['image', 'verify', '--key', `${hash}.pub`, theirs]);
      await world.ok(['image', 'sign', '--key', `${hash}.key`, format, ours], { env });
      const offline = ['--insecure-ignore-tlog', '--trusted-root=root.json'];
      await cosign(
        'verify',
        `--key=${hash}.pub`,
        `--signature-digest-algorithm=${hash}`,
        format,
        ...offline,
        ours,
      );
    },
  );

  test("cosign's encrypted key signs with its password only", async ({ skip }) => {
    skip(!hasMicromamba, noMicromamba);
    const name = make('encrypted', 'encrypted');
    expect(await refusal(['image', 'sign', '--key', 'cosign.key', name])).toContain(
      "can't be decrypted",
    );
    await world.ok(['image', 'sign', '--key', 'cosign.key', name], { env });
    await cosign(
      'verify',
      '--key=cosign.pub',
      '--insecure-ignore-tlog',
      '--trusted-root=root.json',
      name,
    );
  });
});

// The tests build on each other.
describe('a policy', () => {
  let [keys, pattern, signed, unsigned, dir] = [{ key: '', pub: '' }, '', '', '', ''];
  let jobs = '';
  const sign = (name: string, key = keys.key) => world.ok(['image', 'sign', '--key', key, name]);
  const write = (service: object): void => {
    const web = { network_mode: 'none', stop_grace_period: '0s', ...service };
    writeFileSync(join(dir, 'compose.yaml'), JSON.stringify({ name: 'shop', services: { web } }));
  };
  const compose = async (...args: string[]) =>
    (await world.ok(['compose', ...args], { cwd: dir })).stdout;
  const containers = async () => (await world.ok(['ps', '-aq'])).stdout;
  const idOf = async (name: string) =>
    (await world.ok(['image', 'inspect', '--format', '{{.Id}}', name])).stdout.trim();

  beforeAll(async () => {
    keys = makeKeyPair(world.dir, 'team');
    pattern = `${images.registry.host}/team/*`;
    [signed, unsigned, dir] = [
      make('team/app', 'good'),
      make('team/old', 'old'),
      world.project({ '.env': '' }),
    ];
    await sign(signed);
    write({ image: unsigned });
    await compose('up', '-d');
    await world.ok(['create', '--name', 'early', unsigned]);
    const report = {
      image: unsigned,
      network_mode: 'none',
      triggers: { schedule: [{ cron: '0 0 29 2 *' }] },
    };
    jobs = world.project({ 'compose.yaml': JSON.stringify({ name: 'nightly', jobs: { report } }) });
    await world.ok(['compose', 'up', '-d'], { cwd: jobs });
    await world.ok(['image', 'policy', 'set', pattern, '--key', keys.pub]);
  });

  test('leaves running containers alone, but starts no stopped one that is unsigned', async () => {
    await compose('restart');
    await compose('stop');
    for (const args of [['start'], ['restart'], ['up', '-d']])
      expect(await refusal(['compose', ...args], dir)).toContain('DAEMON_IMAGE_UNSIGNED');
    expect(await refusal(['start', 'early'])).toContain('is not signed');
    await world.ok(['rm', 'early']);
    expect(await refusal(['job', 'run', 'nightly_report'])).toContain('is not signed');
    expect(await refusal(['compose', 'up', '-d'], jobs)).toContain('is not signed');
  });

  test('admits a signed image, and no rollback to an unsigned one', async () => {
    write({ image: signed });
    await compose('up', '-d');
    expect((await world.ok(['image', 'verify', '-q', signed])).stdout).toContain(
      images.made(signed).manifestDigest,
    );
    expect(await refusal(['compose', 'rollback'], dir)).toContain('is not signed');
    expect(await refusal(['service', 'rollback', 'shop_web'])).toContain('is not signed');
  });

  test('refuses every way to start an unsigned image, and changes nothing', async () => {
    const before = await containers();
    const id = await idOf(unsigned);
    const services = {
      'services.web.image': { image: unsigned },
      mounted: { image: signed, volumes: [{ type: 'image', source: unsigned, target: '/data' }] },
      hook: { image: signed, pre_start: [{ image: unsigned, command: ['true'] }] },
      misnamed: {
        image: signed,
        pre_start: [{ image: 'other', 'x-flotilla-image-id': id, command: ['true'] }],
      },
    };
    for (const service of Object.values(services)) {
      write(service);
      expect(await refusal(['compose', 'up', '-d'], dir)).toMatch(/compose\.yaml:1:\d+.*refuses/s);
    }
    write({ image: unsigned });
    const commands = [
      ['compose', 'up', '--plan'],
      ['compose', 'run', 'web'],
      ['run', unsigned],
      ['run', id.slice(7, 19)],
      ['service', 'create', '--mode', 'replicated-job', unsigned],
      ['service', 'update', '--image', unsigned, 'shop_web'],
    ];
    for (const args of commands)
      expect(await refusal(args, dir)).toContain(`the policy for ${pattern} refuses`);
    expect(await post('docker.sock', '/containers/create', { Image: id })).toMatchObject({
      status: 403,
    });
    expect(await containers()).toBe(before);
    const audited = async () =>
      (await world.ok(['audit', '--outcome', 'refused', '--format', '{{.Action}}: {{.Detail}}'])).stdout;
    for (const action of ['up project', 'run container', 'run service', 'create container'])
      await eventually(audited, (text) => text.includes(`${action}: the policy for ${pattern} refuses`));
  });

  test('refuses a wrong key, and the signature of another image', async () => {
    const [foreign, copied] = [make('team/foreign', 'foreign'), make('team/app', 'copied', 'copied')];
    await sign(foreign, makeKeyPair(world.dir, 'foreign').key);
    expect(await refusal(['run', foreign])).toContain('not made with the expected key');
    const { manifests } = images.registry;
    const tagOf = (name: string) => `team/app:${images.made(name).manifestDigest.replace(':', '-')}`;
    manifests.set(tagOf(copied), manifests.get(tagOf(signed)) ?? expect.unreachable());
    expect(await refusal(['run', copied])).toContain('for another image');
  });

  test('refuses a tag that has moved, before the pull', async () => {
    const good = images.registry.manifests.get('team/app:1') ?? expect.unreachable();
    const [before, id] = [await containers(), await idOf(signed)];
    make('team/app', 'evil');
    write({ image: signed });
    expect(await refusal(['compose', 'up', '-d', '--pull', 'always'], dir)).toContain('is not signed');
    await compose('up', '-d');
    expect([await containers(), await idOf(signed)]).toEqual([before, id]);
    images.registry.manifests.set('team/app:1', good);
  });

  test('refuses what was tagged or built under a signed name, but not a signed image from an archive', async () => {
    const archive = join(world.dir, 'app.tar');
    await world.ok(['save', '-o', archive, signed]);
    await world.ok(['tag', 'busybox', signed]);
    expect(await refusal(['run', signed, 'true'])).toContain('built, loaded or tagged');
    write({ image: signed, build: { dockerfile_inline: 'FROM busybox\nENV A=1' } });
    expect(await refusal(['compose', 'up', '-d', '--build'], dir)).toContain('built, loaded or tagged');
    await world.ok(['load', '-i', archive]);
    await world.ok(['run', '--rm', signed, 'true']);
    await world.ok(['run', '--rm', await idOf(signed), 'true']);
    await world.ok(['run', '--rm', 'busybox', 'true']);
  });

  test('pins mounted images to their signed digests, and needs no registry for known ones', async () => {
    const data = make('team/data', 'data');
    await sign(data);
    write({ image: signed, volumes: [{ type: 'image', source: data, target: '/data' }] });
    await compose('up', '-d');
    const before = await containers();
    expect((await world.ok(['inspect', before.trim()])).stdout).toContain(
      images.made(data).manifestDigest,
    );
    await world.killDaemon();
    images.registry.requests.length = 0;
    await compose('up', '-d');
    expect(await containers()).toBe(before);
    expect(await compose('up', '--plan')).not.toContain('recreate');
    await compose('rollback');
    expect(images.registry.requests).toEqual([]);
  });

  test('takes the signature of an index for each platform, and with --recursive for their digests', async () => {
    const own = images.made(make('team/multi', 'multi', 'own'));
    const other = addImage(images.registry, 'team/multi', 'other', [], { architecture: 's390x' });
    const architecture = process.arch === 'arm64' ? 'arm64' : 'amd64';
    addIndex(images.registry, 'team/multi', '1', [
      [other, 's390x'],
      [own, architecture],
    ]);
    const name = `${images.registry.host}/team/multi`;
    expect(images.registry.manifests.get('team/multi:1')?.type).toBe(types.index);
    await sign(`${name}:1`);
    await world.ok(['run', '--rm', `${name}:1`, 'true']);
    await refusal(['image', 'verify', `${name}@${other.manifestDigest}`]);
    await world.ok(['image', 'sign', '--key', keys.key, '--recursive', `${name}:1`]);
    await world.ok(['image', 'verify', `${name}@${other.manifestDigest}`]);
  });

  test('by identity admits keyless signatures, and results of the former key no longer count', async () => {
    const sigstore = await privateSigstore();
    writeFileSync(join(world.dir, 'trusted.json'), sigstore.trustedRoot);
    const who = { identity: 'https://ci.test/team/app', issuer: 'https://issuer.test' };
    const flags = [`--certificate-identity=${who.identity}`, `--certificate-oidc-issuer=${who.issuer}`];
    await world.ok(['image', 'policy', 'set', pattern, ...flags, '--trusted-root=trusted.json']);
    expect(await refusal(['run', signed, 'true'])).toContain('made with a key');
    for (const format of ['bundle', 'legacy'] as const) {
      const digest = images.made(make('team/keyless', format)).manifestDigest;
      const name = `${images.registry.host}/team/keyless@${digest}`;
      const signature = await sigstore.sign(digest, { ...who, format });
      expect(await post('flotilla.sock', '/v1/registry/signatures', { name, signature })).toMatchObject({
        status: 200,
      });
      expect((await world.ok(['image', 'verify', name])).stdout).toContain(`signed by ${who.identity}`);
      await world.ok(['run', '--rm', name, 'true']);
    }
  });

  test('yields to a narrower pattern, never stores a private key, and can be removed', async () => {
    await world.ok(['image', 'policy', 'set', `${images.registry.host}/team/old`, '--unsigned']);
    await world.ok(['run', '--rm', unsigned, 'true']);
    expect(await refusal(['image', 'policy', 'set', '*', '--key', keys.key])).toContain(
      'not a public key',
    );
    const env = { KEY: readFileSync(keys.pub, 'utf8') };
    await world.ok(['image', 'policy', 'set', 'acme/*', '--key', 'env://KEY'], { env });
    expect((await world.ok(['image', 'policy', 'ls'])).stdout).toMatch(
      /docker\.io\/acme\/\* +key \w{12} +-\n/,
    );
    await world.ok(['image', 'policy', 'rm', pattern]);
    await world.ok(['run', '--rm', signed, 'true']);
    expect(await refusal(['image', 'policy', 'rm', pattern])).toContain('there is no policy');
  });
});
