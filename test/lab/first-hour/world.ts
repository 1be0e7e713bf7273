import assert from 'node:assert/strict';
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startGitServer } from '../../e2e/git-server.ts';
import { runProcess } from '../../run-process.ts';
import { print } from '../demo-print.ts';
import { type Docker, installDocker } from '../docker.ts';
import type { Lab } from '../lab.ts';
import type { Machine } from '../machine.ts';
import { startPebble } from '../pebble.ts';
import { s3Command, s3Login, s3Port } from '../s3-server.ts';
import { addTags } from './base-images.ts';
import { startPackageIndex } from './package-index.ts';
import { generatedProject } from './projects.ts';

export type World = Awaited<ReturnType<typeof openWorld>>;

const timeoutMs = 1_200_000;

/** A server, an empty one, a laptop with Docker, and the internet: a git host, a CA, an S3 server and visitors. */
export async function openWorld(lab: Lab, mirror: string) {
  const [server, heir, laptop, internet] = lab.machines;
  const [git, index] = [await startGitServer(join(internet.dir, 'git')), await startPackageIndex()];
  const [gitUrl, indexUrl] = [Number(new URL(git.url).port), index.port].map(
    (port) => `http://${lab.relay(port)}`,
  );
  const pip = [
    'PIP_NO_INDEX=1',
    `PIP_FIND_LINKS=${indexUrl}/wheels/`,
    `PIP_TRUSTED_HOST=${lab.outsideAddress}`,
  ];
  await addTags(mirror, { name: 'python', tags: ['3.13-trixie', '3.13-slim-trixie'], env: pip });
  await addTags(mirror, { name: 'redis', tags: ['8'] });
  const pebble = await startPebble(lab, internet);
  const s3Dir = join(internet.dir, 's3');
  const s3 = internet.start(await s3Command(s3Dir, internet.address), { cwd: s3Dir });
  for (const output of [s3.stdout, s3.stderr]) output.resume();
  const storage = {
    ...s3Login,
    RESTIC_REPOSITORY: `s3:http://${internet.address}:${s3Port}/backups`,
    RESTIC_PASSWORD: 'example',
  };
  let docker: Promise<Docker> | undefined;
  const curl = `curl -fsS -m 30 --cacert ${pebble.rootFile}`;
  const shell = async (machine: Machine, script: string): Promise<string> => {
    const ran = await runProcess(() => machine.start(['sh', '-c', script]), { timeoutMs });
    assert.equal(ran.code, 0, `${script}\n${ran.stdout}${ran.stderr}`);
    return ran.stdout;
  };
  return {
    server,
    heir,
    laptop,
    shell,
    resolve: (host: string) => pebble.resolve(host, server.address),
    docker: () => (docker ??= installDocker(laptop)),
    /** A new repository with the files of a project. Nothing is committed yet. */
    repository: async (name: string, project: string) => {
      const made = await git.repository(name);
      const dir = join(internet.dir, 'git', name);
      cpSync(await generatedProject(project), dir, { recursive: true });
      if (existsSync(join(dir, 'package.json')))
        writeFileSync(join(dir, '.npmrc'), `registry=${indexUrl}\n`);
      const commit = async () => {
        await made.git('add', '.');
        await made.git('commit', '-q', '-m', 'A change');
      };
      return { dir, url: `${gitUrl}/${name}`, git: made.git, commit };
    },
    /** Returns all output. A warning is a failure, unless `mayWarn` is set or a busy machine causes it. */
    flotilla: async (words: readonly string[], { on = server, cwd = on.dir, mayWarn = false } = {}) => {
      const { code, stdout, stderr } = await on.run(words, { env: storage, cwd, timeoutMs });
      const text = `$ flotilla ${words.join(' ')}\n${stderr}${stdout}`;
      if (process.env['VERBOSE']) print(text);
      assert.equal(code, 0, text);
      if (!mayWarn) assert.doesNotMatch(text, /^(?:\S+: )*(?:warning|WARN)\b(?!: still waiting)/m, text);
      return stderr + stdout;
    },
    /** The certificate has to come from the CA. */
    visit: (url: string) => shell(internet, `${curl} ${url}`),
    /** Requests a URL again and again during `work`. Returns a line for each request: `ok`, or the error. */
    underLoad: async (url: string, work: () => Promise<unknown>): Promise<string[]> => {
      const stop = join(internet.dir, `stop-${Date.now()}`);
      const request = `${curl} -o /dev/null ${url} 2>&1 && echo ok`;
      const load = shell(internet, `until [ -e ${stop} ]; do ${request}; sleep 0.1; done`);
      await work().finally(() => writeFileSync(stop, ''));
      return (await load).trim().split('\n');
    },
    close: () => {
      git.close();
      index.close();
    },
  };
}
