import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { Command, Option } from 'commander';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { checkInput } from '../../src/actions/check-input.ts';
import { AppError } from '../../src/base/app-error.ts';
import type { Shape } from '../../src/base/shape.ts';
import { commandTree, runIn } from '../../src/cli/run.ts';

// Gives each flag of each command a value, and checks the requests as the daemon does. No daemon runs.

const home = mkdtempSync(join(tmpdir(), 'flag-requests-'));
const [cwd, formerCwd] = [join(home, 'shop'), process.cwd()];
mkdirSync(cwd);
writeFileSync(
  join(home, 'config.json'),
  JSON.stringify({ auths: { 'a.example.test': { auth: btoa('a:b') } } }),
);
// Some flags name a file to write.
beforeAll(() => process.chdir(cwd));
afterAll(() => {
  process.chdir(formerCwd);
  rmSync(home, { recursive: true });
});

/** These work on this machine, on a registry or over ssh, or they wait for a signal. */
const withoutApi =
  /^(?:setup|init|context|search|manifest|log(?:in|out)|import-docker|store|completion|doctor|rootless|daemon|node add|system (?:client|\w+-stdio)|image (?:sign|verify)|\w+ imagetools|compose (?:watch|bridge|help)|(?:\w+ )?port-forward)\b/;

/** Second names of commands. */
const twins = /^(?:buildx|ingress|(?:builder|image) build)\b/;

/** A flag gets the first value that the command takes: one of these, or a word of its usage error. */
const values = [
  'web',
  '1',
  '90s',
  '5m',
  '24h',
  'A=1',
  'web=1',
  'A=file',
  'file',
  '64m',
  '80:80',
  join(home, 'data'),
  '10.0.0.1',
  '10.0.0.0/24',
  '10.0.0.1:2377',
  'a.example.test',
  'https://a.example.test/a',
  'a.example.test=10.0.0.1',
  '0 3 * * *',
  'UTC',
  'json',
  'true',
  'linux/amd64',
  'always',
  'high',
  '100000',
  'label=a',
  'name=web',
  'type=volume,target=/data',
  'nofile=1',
  'node.role==manager',
  'compose.yaml',
  'status=running',
  'id=a,src=file',
  'spread=node.id',
  'web: true',
  'until=1h',
];

/** The other words that a command, or one of its flags, needs. By default, each required argument is `web`. */
const needs: Record<string, string> = {
  'app cp': 'file web:/',
  'compose cp': 'file web:/',
  cp: 'file web:/',
  'container cp': 'file web:/',
  'app scale': 'web=1',
  'compose scale': 'web=1',
  'service scale': 'web=1',
  build: '.',
  import: 'file',
  'image import': 'file',
  'config create': 'web file',
  'secret create': 'web file',
  'env set': 'A=1',
  'env rm': 'A',
  'database add': 'postgres',
  'database rm': 'postgres',
  'database upgrade': 'postgres',
  'domain add': 'a.example.test',
  'git add': 'https://a.example.test/a.git',
  'notify add': 'web https://a.example.test/a',
  'override set': 'compose.yaml',
  'volume add': '/data',
  'compose up': '--detach',
  'compose port': 'web 80',
  silence: 'web 1h',
  'swarm join-token': 'worker',
  'compose source': '-o out',
  'compose up --attach': '',
  'compose up --attach-dependencies': '',
  'compose up --abort-on-container-exit': '',
  'compose up --abort-on-container-failure': '',
  'compose up --exit-code-from': '',
  stats: '--no-stream',
  'compose stats': '--no-stream',
  'container stats': '--no-stream',
  restart: 'one',
  'container restart': 'one',
  'scan --running': '',
  'scan --cve': '',
  'compose up --watch': '',
  scan: 'web',
  'app rm': '-f',
  'compose rm': '-f',
  'domain maintenance': 'on',
  'domain rm': 'a.example.test',
  'domain dns keep': 'a.example.test --yes',
  'backup schedule': 'web --application web --cron @daily --storage web',
  'backup schedule --store': 'web --cron @daily',
  'backup schedule --store-snapshot': 'web --cron @daily --storage web',
  'backup schedule --container': 'web --cron @daily --storage web --volume web',
  'backup schedule --dump': 'web --cron @daily --storage web --volume web --container web',
  'backup schedule --volume': 'web --cron @daily --storage web',
  'build --push': '-t web .',
  'image policy allow': 'CVE-2026-1 --expires 30d',
  'image policy set': 'web --fail-on high --certificate-identity web --certificate-oidc-issuer web',
  'image policy set --key': 'web',
  'image policy set --unsigned': 'web --fail-on high',
  'image policy set --certificate-identity-regexp': 'web --certificate-oidc-issuer web',
  'network create': 'web --subnet 10.0.0.0/24',
  'env set --from-revision': 'A',
  'env set --inherit': 'A',
  'swarm init': '--store etcd://10.0.0.1:2379 --store-user web --store-password-file file',
  'swarm set-store': 'etcd://10.0.0.1:2379 --store-user web --store-password-file file',
  'swarm join': '--token web 10.0.0.1:2377',
  'node update': 'web --availability drain',
  'user create': 'web --role viewer',
  ...Object.fromEntries(
    ['builder', 'container', 'image', 'network', 'system', 'volume'].map((one) => [
      `${one} prune`,
      '-f',
    ]),
  ),
  'stack deploy': '-c compose.yaml web',
};

function leavesOf(command: Command, words: readonly string[] = []): [string, Command][] {
  if (command.commands.length === 0) return [[words.join(' '), command]];
  return command.commands.flatMap((one) => leavesOf(one, [...words, one.name()]));
}

/** A response with the required keys, and one item in each list. */
function sampleOf({ form }: Shape<unknown>): unknown {
  if (form.kind === 'list') return [sampleOf(form.items)];
  if (form.kind === 'pair') return form.shapes.map(sampleOf);
  if (form.kind === 'map') return {};
  if (form.kind === 'any-of') return sampleOf(form.shapes[0]);
  if (form.kind === 'nullable' || form.kind === 'named') return sampleOf(form.shape);
  if (form.kind === 'fields') {
    const required = Object.entries(form.fields).filter(([, one]) => !one.isOptional);
    return Object.fromEntries(required.map(([name, one]) => [name, sampleOf(one)]));
  }
  // A value of any type is the definition of a service.
  const { schema } = form;
  const words = (schema.enum ?? []) as string[];
  if (words.length > 0)
    return words.includes('paused') && words.includes('running') ? 'running' : words[0];
  return (
    schema.const ??
    { string: 'web', boolean: false, integer: 1, number: 1 }[String(schema.type)] ?? {
      image: 'web',
      command: null,
      entrypoint: null,
    }
  );
}

/** Runs a command. Out: its requests, and the daemon's objections to them. */
async function requestsOf(words: readonly string[]) {
  const files = {
    'compose.yaml': 'services: {web: {image: busybox}}',
    Dockerfile: 'FROM busybox',
    file: 'A=1',
  };
  rmSync(join(cwd, 'web'), { recursive: true, force: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const seen = { requests: [] as string[], objections: [] as AppError[], text: '' };
  const check = (operation, { body, ...parameters }) => {
    const input = JSON.parse(
      JSON.stringify({ parameters, body: operation.body.kind === 'message' ? body : undefined }),
    );
    seen.requests.push(`${operation.method} ${operation.path} ${JSON.stringify(input)}`);
    try {
      checkInput(operation, input);
    } catch (error) {
      seen.objections.push(error);
    }
    if (seen.requests.length > 20 || operation.response.kind === 'connection') throw new Error('enough');
  };
  const call = async (operation, input) => {
    check(operation, input);
    return sampleOf(operation.response.shape);
  };
  const events = (operation, input) => {
    check(operation, input);
    return Readable.from([])[Symbol.asyncIterator]();
  };
  const client = { call, events, bytes: events, connect: call };
  const out = {
    write: (text) => void (seen.text += text),
    isTty: false,
    columns: () => 80,
    rows: () => 24,
  };
  const context = {
    env: { HOME: home, DOCKER_CONFIG: home, PATH: process.env['PATH'] },
    cwd,
    out,
    err: out,
    stdin: Readable.from([Buffer.from('A=1')]),
    messages: {},
    nowMs: () => Date.parse('2026-03-01'),
    onInterrupt: () => () => undefined,
    daemon: async () => client,
    daemonIfRunning: async () => client,
  };
  await runIn(context, words);
  return { ...seen, isMisused: /CLI_USAGE|CLI_FILE_UNREADABLE/.test(seen.text) };
}

/** Tries values until the command and the API take one. Out: what stands in the way of that; null if nothing does. */
async function obstacleOf(name: string, command: Command, option: Option): Promise<string | null> {
  const flag = option.long ?? option.short;
  const required = command.registeredArguments.filter((one) => one.required).map(() => 'web');
  const rest = (needs[`${name} ${flag}`] ?? needs[name])?.split(' ').filter(Boolean) ?? required;
  const run = (...value: string[]) => requestsOf([...name.split(' '), flag, ...value, ...rest]);
  const hasValue = option.required || option.optional;
  let ran = await (hasValue ? run('web') : run());
  const others = hasValue
    ? (option.argChoices ?? [...values, ...(ran.text.match(/[a-z][\w-]+/g) ?? [])])
    : [];
  for (const value of others) {
    const isWrongValue = ran.objections.some((one) => one.code === 'DAEMON_BAD_REQUEST');
    if (!ran.isMisused && !isWrongValue) break;
    const next = await run(value);
    if (!next.isMisused || !isWrongValue) ran = next;
  }
  const obstacle = ran.objections[0]?.message ?? (ran.isMisused ? ran.text : null);
  return obstacle && `${name} ${flag}: ${obstacle}`;
}

const commands = leavesOf(await commandTree()).filter(
  ([name]) => !withoutApi.test(name) && !twins.test(name),
);

test.for(commands)(
  'the API takes the requests of `%s` with each flag',
  { timeout: 120_000 },
  async ([name, command]) => {
    const obstacles = [];
    // `build --ssh` needs an agent or a key.
    for (const option of command.options.filter((one) => one.long !== '--ssh'))
      obstacles.push(await obstacleOf(name, command, option));
    expect(obstacles.filter(Boolean)).toEqual([]);
  },
);
