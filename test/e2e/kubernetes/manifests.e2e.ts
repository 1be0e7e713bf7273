import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { loadStack, readStackLines } from '../../conformance/load-sets.ts';
import { casesRoot, hasSets } from '../../conformance/set.ts';
import { compose, everyKind, manifestsIn, unresolved } from '../../kubernetes/run-convert.ts';
import { condaPrefix, hasMicromamba } from '../programs.ts';
import { pathOf, startApiServer } from './api-server.ts';

describe.skipIf(!hasMicromamba)('a real API server', { timeout: 600_000 }, () => {
  let dir: string;
  let server: Awaited<ReturnType<typeof startApiServer>>;
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'flotilla-kubernetes-'));
    server = await startApiServer(dir);
  }, 600_000);
  afterAll(async () => {
    await server?.stop();
    rmSync(dir, { recursive: true, force: true });
  });

  const answers = new Map<string, Promise<string[]>>();

  /** Sends a file as it is, once. Only namespaces are stored, because a dry run needs them. */
  function refusalsOf({ file, text, object }): Promise<string[]> {
    const query = `fieldManager=test&fieldValidation=Strict${object.kind === 'Namespace' ? '' : '&dryRun=All'}`;
    const answer =
      answers.get(text) ??
      server
        .call('PATCH', `${pathOf(object)}?${query}`, text, 'application/apply-patch+yaml')
        .then((one) => (one.status < 300 ? [] : [`${file}: ${JSON.parse(one.text).message}`]));
    answers.set(text, answer);
    return answer;
  }

  async function check(cwd: string, files: readonly string[], env = {}) {
    const out = mkdtempSync(join(dir, 'out-'));
    const { error, stderr } = await compose(
      cwd,
      [...files.flatMap((one) => ['-f', one]), 'bridge', 'convert', '-o', out],
      env,
    );
    const [namespace, ...others] = manifestsIn(out);
    if (namespace === undefined)
      return { out, refused: [`${error} ${stderr.slice(0, 300)}`], missing: [], external: [] };
    const refused = [await refusalsOf(namespace), ...(await Promise.all(others.map(refusalsOf)))].flat();
    const absent = unresolved([namespace, ...others].map((one) => one.object));
    // What is external, or has no content here, is listed for the user to create.
    const external = absent.filter((one) => stderr.includes(`create the ${one} `));
    return { out, refused, external, missing: absent.filter((one) => !external.includes(one)) };
  }

  const clean = { refused: [], missing: [], external: [] };

  test('accepts every kind of object, and refuses an unknown field', async () => {
    const { out, ...result } = await check(dir, [everyKind.file], everyKind.env);
    expect(result).toEqual(clean);
    const last = manifestsIn(out).at(-1)!;
    expect(await refusalsOf({ ...last, text: `${last.text}  colour: red\n` })).toEqual([
      expect.stringContaining('colour'),
    ]);
  });

  test('accepts what is made of odd values', async () => {
    expect(await check(dirname(everyKind.file), ['odd-values.yaml'])).toMatchObject(clean);
  });

  const examples = join(import.meta.dirname, '../../../examples');
  // broken.yaml shows the messages for mistakes, and second.yaml is an override file.
  const cases = readdirSync(examples)
    .filter((name) => readdirSync(join(examples, name)).includes('compose.yaml'))
    .map((name) => [name, ['compose.yaml']] as const);
  test.for([...cases, ['fullstack', ['compose.yaml', 'second.yaml']] as const])(
    'accepts the example %s: %j',
    async ([name, files]) => {
      const env = { DB_PASSWORD: 'secret', DB_ADMIN_PASSWORD: 'other' };
      expect(await check(join(examples, name), files, env)).toMatchObject(clean);
    },
  );

  test.skipIf(!hasSets('stacks', 'stacks-expected/config'))(
    'accepts at least 95 % of real compose files',
    async () => {
      const [root, folder] = [join(casesRoot(), 'stacks'), join(casesRoot(), 'stacks-expected/config')];
      const lines = readdirSync(folder).flatMap((name) => readStackLines(join(folder, name)));
      const distinct = new Map(
        lines.map((one) => [JSON.stringify([one['dir'], one['files'], one['env']]), one]),
      );
      const loadable = [...distinct.values()].filter((one) => loadStack(one, root).kind === 'loaded');
      const results: any[] = [];
      const queue = (loadable as any[]).values();
      const work = async () => {
        for (const { id, dir: own, files, env } of queue) {
          const cwd = join(root, own);
          results.push({ id, ...(await check(cwd, files, { HOME: '/home/app', PWD: cwd, ...env })) });
        }
      };
      await Promise.all([work(), work(), work(), work()]);
      const refused = results.filter((one) => one.refused.length > 0);
      const external = results.filter((one) => one.external.length > 0);
      console.log(
        `${loadable.length - refused.length} of ${loadable.length} accepted; ${external.length} list objects to create`,
      );
      for (const one of refused) console.log(one.id, one.refused);
      expect(loadable.length).toBeGreaterThan(100);
      expect(results.filter((one) => one.missing.length > 0)).toEqual([]);
      expect(refused.length / loadable.length).toBeLessThanOrEqual(0.05);
    },
  );

  test('kubectl applies the directory, and the commands of depends_on end when their conditions hold', async () => {
    const prefix = await condaPrefix('kubernetes-client=1.34.3');
    const kubectl = (token: string, ...args: string[]) =>
      promisify(execFile)(
        join(prefix, 'bin/kubectl'),
        [
          `--server=${server.url}`,
          `--certificate-authority=${server.authority}`,
          `--token=${token}`,
          '-n',
          'x-1-shop',
          ...args,
        ],
        { env: { HOME: dir } },
      );
    const { out } = await check(dir, [everyKind.file], everyKind.env);
    await kubectl(server.token, 'apply', '--server-side', '--validate=strict', '-f', out);
    const token = (await kubectl(server.token, 'create', 'token', 'depends-on')).stdout.trim();
    const objects = manifestsIn(out).map((one) => one.object);
    const waits = objects
      .flatMap((one) => one.spec?.template?.spec.initContainers ?? [])
      .filter((one) => one.command?.[0] === 'kubectl');
    expect(waits.length).toBe(4);
    for (const { args } of waits)
      await expect(kubectl(token, ...args, '--timeout=0')).rejects.toThrow(
        /condition not met|timed out/,
      );

    // The test reports what the controllers and a kubelet would.
    const report = async (path: string, status: object) => {
      const answer = await server.call(
        'PATCH',
        `${path}/status`,
        JSON.stringify({ status }),
        'application/merge-patch+json',
      );
      expect(answer.status, answer.text).toBe(200);
    };
    const of = (kind: string) => objects.find((one) => one.kind === kind);
    const time = '2026-01-01T00:00:00Z';
    const conditions = ['SuccessCriteriaMet', 'Complete'].map((type) => ({ type, status: 'True' }));
    await report(pathOf(of('StatefulSet')), { replicas: 1, readyReplicas: 1 });
    await report(pathOf(of('DaemonSet')), { numberAvailable: 1 });
    await report(pathOf(of('Job')), { startTime: time, completionTime: time, succeeded: 1, conditions });
    const { metadata, spec } = of('StatefulSet').spec.template;
    const addPod = async (name: string, phase: string) => {
      const pod = {
        metadata: { ...metadata, name },
        spec: { ...spec, serviceAccountName: 'depends-on' },
      };
      const pods = '/api/v1/namespaces/x-1-shop/pods';
      expect((await server.call('POST', pods, JSON.stringify(pod))).status).toBe(201);
      await report(`${pods}/${name}`, { phase });
    };
    // An evicted pod neither ends the wait nor prolongs it.
    await addPod('db-0', 'Failed');
    const forPod = waits.find((one) => one.args.includes('pod'));
    await expect(kubectl(token, ...forPod.args, '--timeout=1s')).rejects.toThrow('timed out');
    await addPod('db-1', 'Running');
    for (const { args } of waits)
      expect((await kubectl(token, ...args)).stdout).toContain('condition met');
    await expect(kubectl(token, 'get', 'secrets')).rejects.toThrow('Forbidden');
  });
});
