import type { Command } from 'commander';
import {
  createAccessToken,
  createJoinToken,
  getCa,
  getUnlockKey,
  heartbeatRangeMs,
  initSwarm,
  joinSwarm,
  leaveSwarm,
  rotateCa,
  setSwarmAddress,
  type SwarmStatus,
  swarmStatus,
  unlockSwarm,
  updateSwarm,
} from '../../api/swarm.ts';
import { updateNode } from '../../api/nodes.ts';
import { durationMs } from '../../base/duration.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { text, usage, wordOf } from '../compose/options.ts';
import { tunnelFix } from '../../model/problems/network-fixes.ts';
import { realClock } from '../../os/real-clock.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { readTextInput } from '../open-input.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { prompt } from '../prompt.ts';
import { declareRefused } from '../refuse-flags.ts';
import { defineGroup } from '../define-group.ts';
import { untilReady } from '../../api/swarm-ready.ts';
import { declareStoreFlags, setStoreCommand, storeSettingsOf } from './swarm/swarm-store.ts';
import { refusedByInit, refusedByJoin, refusedByUpdate } from './swarm/swarm-refusals.ts';
import { switchValue } from '../switches.ts';

/** `flotilla swarm …`, with the flags and messages of `docker swarm`. */
export const swarmCommand: Definition = defineGroup({
  name: 'swarm',
  about: 'Manage the cluster that this node is part of',
  commands: {
    'access-token': async () => accessTokenCommand,
    ca: async () => caCommand,
    init: async () => initCommand,
    join: async () => joinCommand,
    'join-token': async () => joinTokenCommand,
    leave: async () => leaveCommand,
    'set-address': async () => setAddressCommand,
    'set-store': async () => setStoreCommand,
    unlock: async () => unlockCommand,
    'unlock-key': async () => unlockKeyCommand,
    update: async () => updateCommand,
    upgrade: async () => (await import('./remote/over-ssh.ts')).upgradeCommand,
  },
});

const addressFlags = {
  advertise: ['--advertise-addr <string>', 'Advertised address (format: "<ip|interface>[:port]")'],
  listen: ['--listen-addr <node-addr>', 'Listen address (format: "<ip|interface>[:port]")'],
} as const;

const heartbeatFlag = [
  '--dispatcher-heartbeat <duration>',
  'Dispatcher heartbeat period (ns|us|ms|s|m|h); a node that misses three is down (default 1s)',
] as const;

const expiryFlag = [
  '--cert-expiry <duration>',
  'Validity period for node certificates (ns|us|ms|s|m|h)',
] as const;
const availabilities = ['active', 'pause', 'drain'] as const;

const initCommand = defineCommand('swarm init', runInit, (command) =>
  declareStoreFlags(declareInitFlags(command)),
);

function declareInitFlags(command: Command): Command {
  return declareRefused(command, refusedByInit)
    .description(
      'Initialize a swarm: this node becomes its first manager, and its applications keep running',
    )
    .option(...addressFlags.advertise)
    .option(...addressFlags.listen)
    .option(...heartbeatFlag)
    .option(...expiryFlag)
    .addOption(
      command
        .createOption('--availability <availability>', 'Whether this node gets containers')
        .choices(availabilities),
    )
    .option(
      '--autolock',
      'Enable manager autolocking (requiring an unlock key to start a stopped manager)',
    )
    .option('--store <url>', 'Keep the state in etcd (format: "etcd://HOST:PORT,…[/PREFIX]")');
}

async function runInit({ options }: Parsed, context: CliContext): Promise<void> {
  const heartbeatMs = heartbeatOf(text(options['dispatcherHeartbeat']));
  const certificateMs = expiryOf(text(options['certExpiry']));
  const availability = availabilities.find((one) => one === options['availability']);
  const store = await storeSettingsOf(text(options['store']), options, context);
  const client = await context.daemon();
  const body = { ...addressesOf(options), ...(store === null ? {} : { store }) };
  const { nodeId } = await client.call(initSwarm, { body });
  if (heartbeatMs !== undefined) await client.call(updateSwarm, { body: { heartbeatMs } });
  if (certificateMs !== undefined) await client.call(updateSwarm, { body: { certificateMs } });
  await untilReady(client, realClock);
  if (availability !== undefined)
    await client.call(updateNode, { node: nodeId, body: { availability } });
  context.out.write(`Swarm initialized: current node (${nodeId}) is now a manager.\n\n`);
  context.out.write(await joinText(client, 'worker'));
  context.out.write(
    "To add a manager to this swarm, run 'flotilla swarm join-token manager' and follow the instructions.\n",
  );
  if (options['autolock'] !== true) return;
  const { unlockKey } = await client.call(updateSwarm, { body: { isAutolocked: true } });
  context.out.write(`\n${unlockText(unlockKey ?? '')}`);
}

const joinCommand = defineCommand('swarm join', runJoin, (command) =>
  declareRefused(command, refusedByJoin, ['active'])
    .description('Join a swarm as a node and/or manager')
    .argument('<host:port...>')
    .option(...addressFlags.advertise)
    .option(...addressFlags.listen)
    .option('--token <string>', 'Token for entry into the swarm'),
);

async function runJoin({ args: managers, options }: Parsed, context: CliContext): Promise<void> {
  const token = text(options['token']);
  if (token === null)
    throw usage('--token is required: `flotilla swarm join-token worker` on a manager prints one');
  const client = await context.daemon();
  const body = { token, managers: [...managers], ...addressesOf(options) };
  const { role } = await client.call(joinSwarm, { body });
  await untilReady(client, realClock);
  context.out.write(`This node joined a swarm as a ${role}.\n`);
  if (await getsTunnel(client)) return;
  await context.err.write(
    'WARN NET_NODE_SILENT: no other node has answered over UDP, ' +
      `so containers can't reach those of other nodes: ${tunnelFix}\n`,
  );
}

/** Long enough for WireGuard to try a second address twice. */
const tunnelMsMax = 15_000;

async function getsTunnel(client: ApiClient): Promise<boolean> {
  const untilMs = realClock.monotonicMs() + tunnelMsMax;
  while ((await client.call(swarmStatus, {})).awaitsTunnel === true) {
    if (realClock.monotonicMs() > untilMs) return false;
    await realClock.sleep(50);
  }
  return true;
}

const setAddressCommand = defineCommand('swarm set-address', runSetAddress, (command) =>
  command
    .description(
      'Change the address that other nodes use for this one, or tell it the new addresses of managers.\n' +
        'Its containers keep running',
    )
    .argument('[manager:port...]')
    .option(...addressFlags.advertise),
);

const leaderMsMax = 15_000;

async function runSetAddress({ args: managers, options }: Parsed, context: CliContext): Promise<void> {
  if (managers.length === 0 && text(options['advertiseAddr']) === null)
    throw usage('specify what has changed: --advertise-addr, or the address of a manager');
  const client = await context.daemon();
  const body = { managers: [...managers], ...addressesOf(options) };
  const { address } = await client.call(setSwarmAddress, { body });
  const { role, managers: known } = await client.call(swarmStatus, {});
  // If several managers have moved, the first one finds no leader before the others have been told.
  const needsOthers = role === 'manager' && known.length > 1;
  try {
    await untilReady(client, realClock, needsOthers ? leaderMsMax : undefined);
  } catch (error) {
    if (!needsOthers || !isAppError(error, 'DAEMON_NOT_READY')) throw error;
    return context.out.write(
      `This node has the address ${address}, but has not found a leader yet. On each other manager, run:\n\n` +
        `    flotilla swarm set-address --advertise-addr ITS_ADDRESS ${address}\n`,
    );
  }
  context.out.write(`This node is connected to the swarm, and has the address ${address}.\n`);
}

const joinTokenCommand = defineCommand('swarm join-token', runJoinToken, (command) =>
  command
    .description(
      'Create a join token that is valid for one day, and print the command for joining.\n' +
        'Earlier tokens stay valid until they expire; --rotate revokes them',
    )
    .argument('<worker|manager>')
    .option('-q, --quiet', 'Only display token')
    .option('--rotate', 'Rotate join token'),
);

async function runJoinToken({ args: given, options }: Parsed, context: CliContext): Promise<void> {
  const role = wordOf('join-token', given[0] ?? '', ['worker', 'manager']);
  const client = await context.daemon();
  const rotate = options['rotate'] === true;
  if (options['quiet'] === true) {
    const { token } = await client.call(createJoinToken, { body: { role, rotate } });
    context.out.write(`${token}\n`);
    return;
  }
  const lines = await joinText(client, role, rotate);
  if (rotate) context.out.write(`Successfully rotated ${role} join token.\n\n`);
  context.out.write(lines);
}

const accessTokenCommand = defineCommand('swarm access-token', runAccessToken, (command) =>
  command
    .description(
      'Create a token that lets a user manage the swarm from a worker, and print how to use it',
    )
    .option(
      '--permission <string>',
      'What it permits: "read", "change" (applications) or "admin" (everything)',
      'change',
    )
    .option('--expires <duration>', 'Validity period', '720h')
    .option('-q, --quiet', 'Only display token')
    .option('--rotate', 'Revoke all earlier access tokens'),
);

async function runAccessToken({ options }: Parsed, context: CliContext): Promise<void> {
  const permission = wordOf('--permission', String(options['permission']), ['read', 'change', 'admin']);
  const expires = text(options['expires']) ?? '';
  const lifetimeMs = durationMs(expires) ?? 0;
  if (lifetimeMs < minuteMs || lifetimeMs > 366 * 24 * hourMs)
    throw usage(`--expires takes a duration from one minute to a year, such as 720h, not "${expires}"`);
  const client = await context.daemon();
  const rotate = options['rotate'] === true;
  const { token } = await client.call(createAccessToken, { body: { permission, lifetimeMs, rotate } });
  context.out.write(
    options['quiet'] === true
      ? `${token}\n`
      : 'To manage this swarm from a worker, set this variable there:\n\n' +
          `    export FLOTILLA_ACCESS_TOKEN=${token}\n\n`,
  );
}

const updateCommand = defineCommand('swarm update', runUpdate, (command) =>
  declareRefused(command, refusedByUpdate)
    .description('Update the swarm')
    .option('--autolock [bool]', 'Change manager autolocking setting (true|false)')
    .option(...expiryFlag)
    .option(...heartbeatFlag),
);

async function runUpdate({ options }: Parsed, context: CliContext): Promise<void> {
  const isAutolocked = isOn(options['autolock']);
  const certificateMs = expiryOf(text(options['certExpiry']));
  const heartbeatMs = heartbeatOf(text(options['dispatcherHeartbeat']));
  if (isAutolocked === undefined && certificateMs === undefined && heartbeatMs === undefined)
    throw usage('specify what to change: --autolock, --cert-expiry or --dispatcher-heartbeat');
  const client = await context.daemon();
  const { unlockKey } = await client.call(updateSwarm, {
    body: {
      ...(isAutolocked === undefined ? {} : { isAutolocked }),
      ...(certificateMs === undefined ? {} : { certificateMs }),
      ...(heartbeatMs === undefined ? {} : { heartbeatMs }),
    },
  });
  context.out.write('Swarm updated.\n');
  if (unlockKey !== null) context.out.write(unlockText(unlockKey));
}

function isOn(given: unknown): boolean | undefined {
  if (given === undefined || given === true) return given;
  return switchValue('--autolock', String(given));
}

function expiryOf(given: string | null): number | undefined {
  if (given === null) return undefined;
  const ms = durationMs(given) ?? 0;
  if (ms >= hourMs) return ms;
  throw usage(`--cert-expiry takes a duration of at least one hour, such as 720h, not "${given}"`);
}

function heartbeatOf(given: string | null): number | undefined {
  if (given === null) return undefined;
  const ms = durationMs(given) ?? 0;
  if (ms >= heartbeatRangeMs.min && ms <= heartbeatRangeMs.max) return ms;
  throw usage(`--dispatcher-heartbeat takes a duration from 1s to 24h, such as 5s, not "${given}"`);
}

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

const refusedByCa = {
  'ca-cert <file>': 'the cluster makes its own authority',
  'ca-key <file>': 'the cluster makes its own authority',
  'cert-expiry <duration>':
    'it is a setting of the cluster: flotilla swarm update --cert-expiry DURATION',
  'external-ca <specification>': 'the cluster has its own authority',
};

const caCommand = defineCommand('swarm ca', runCa, (command) =>
  declareRefused(command, refusedByCa)
    .description('Display and rotate the root CA. Earlier join tokens become invalid')
    .option('--rotate', 'Rotate the swarm CA')
    .option('-d, --detach', 'Exit immediately instead of waiting for the root rotation to converge')
    .option('-q, --quiet', 'Suppress progress output'),
);

async function runCa({ options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  if (options['rotate'] === true) {
    await client.call(rotateCa, {});
    if (options['detach'] !== true) await rotated(client, context);
  }
  context.out.write((await client.call(getCa, {})).certificate);
}

/** Waits until all nodes have new certificates. The daemon of this node restarts meanwhile. */
async function rotated(client: ApiClient, { nowMs }: CliContext): Promise<void> {
  let turn = { node: '', sinceMs: 0 };
  for (;;) {
    const { isRotating, nextNode: node = '' } = await client.call(getCa, {}).catch((error: unknown) => {
      if (isAppError(error, 'WIRE_LOST') || isAppError(error, 'MANAGER_NO_LEADER'))
        return { isRotating: true, nextNode: turn.node };
      throw error;
    });
    if (!isRotating) return;
    if (node !== turn.node) turn = { node, sinceMs: nowMs() };
    if (node !== '' && nowMs() - turn.sinceMs > turnMsMax)
      throw new AppError({
        code: 'DAEMON_NODE_UNREACHABLE',
        message:
          `node ${node} has not taken its new certificate for ${turnMsMax / 1000} s; ` +
          'the rotation continues when it does',
        hint: `start it again; if it is lost: flotilla node rm ${node}`,
      });
    await realClock.sleep(rotationPollMs);
  }
}

const rotationPollMs = 300;
const turnMsMax = 30_000;

const unlockKeyCommand = defineCommand('swarm unlock-key', runUnlockKey, (command) =>
  command
    .description('Manage the unlock key')
    .option('-q, --quiet', 'Only display token')
    .option('--rotate', 'Rotate unlock key'),
);

async function runUnlockKey({ options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const rotate = options['rotate'] === true;
  const { unlockKey } = await client.call(getUnlockKey, { body: { rotate } });
  if (options['quiet'] === true) return context.out.write(`${unlockKey}\n`);
  if (rotate) context.out.write('Successfully rotated manager unlock key.\n\n');
  context.out.write(unlockText(unlockKey));
}

const unlockCommand = defineCommand('swarm unlock', runUnlock, (command) =>
  command.description('Unlock swarm. The key is read from the terminal or standard input'),
);

async function runUnlock(_: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const unlockKey = context.stdin.isTTY
    ? await prompt(context, 'Enter unlock key: ', { isHidden: true })
    : await readTextInput('-', context, { what: 'an unlock key', maxBytes: keyBytesMax });
  await client.call(unlockSwarm, { body: { unlockKey } });
  // The daemon responds once it has restarted with the key.
  await client.call(swarmStatus, {});
}

const keyBytesMax = 4096;

function unlockText(unlockKey: string): string {
  return (
    'To unlock a swarm manager after it restarts, run the `flotilla swarm unlock`\n' +
    `command and provide the following key:\n\n    ${unlockKey}\n\n` +
    'Remember to store this key in a password manager, since without it you\n' +
    'will not be able to restart the manager.\n'
  );
}

const leaveCommand = defineCommand('swarm leave', runLeave, (command) =>
  command
    .description('Leave the swarm')
    .option('-f, --force', 'Force this node to leave the swarm, ignoring warnings'),
);

async function runLeave({ options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  await client.call(leaveSwarm, { body: { force: options['force'] === true } });
  await client.call(swarmStatus, {});
  context.out.write('Node left the swarm.\n');
}

async function joinText(
  client: ApiClient,
  role: NonNullable<SwarmStatus['role']>,
  rotate: boolean = false,
): Promise<string> {
  const { token, address } = await client.call(createJoinToken, { body: { role, rotate } });
  return (
    `To add a ${role} to this swarm, run the following command:\n\n` +
    `    flotilla swarm join --token ${token} ${address}\n\n`
  );
}

function addressesOf(options: Readonly<Record<string, unknown>>): {
  readonly advertiseAddress?: string;
  readonly listenAddress?: string;
} {
  const [advertise, listen] = [text(options['advertiseAddr']), text(options['listenAddr'])];
  return {
    ...(advertise === null ? {} : { advertiseAddress: advertise }),
    ...(listen === null ? {} : { listenAddress: listen }),
  };
}
