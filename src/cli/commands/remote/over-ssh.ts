import { Option } from 'commander';
import { inspectNode, listNodes, type NodeSummary } from '../../../api/nodes.ts';
import { createJoinToken, getUnlockKey } from '../../../api/swarm.ts';
import { absolutePath } from '../../../base/absolute-path.ts';
import { isAppError } from '../../../base/app-error.ts';
import { ownCopy, type Package, readPackage } from '../../../os/programs/packaging.ts';
import type { SshTarget } from '../../../os/programs/ssh-stream.ts';
import { realClock } from '../../../os/real-clock.ts';
import { text, textList, usage } from '../../compose/options.ts';
import type { ApiClient, CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { collectText } from '../../filters.ts';
import { installFailure, installOn, openServer, packageFor, refuseDowngrade } from './server-login.ts';

const sshFlag = [
  '-o, --ssh-option <option>',
  'An option for ssh, such as Port=2222',
  collectText,
] as const;

export const addCommand: Definition = defineCommand('node add', runAdd, (command) =>
  command
    .description('Install Flotilla on a machine over ssh, and join it to the swarm')
    .argument('<[user@]host>')
    .option(
      '--advertise-addr <string>',
      'Advertised address of the new node (format: "<ip|interface>[:port]")',
    )
    .option('--package <file>', 'The .deb or .tar.gz to install, instead of a copy of this installation')
    .addOption(
      new Option('--role <role>', 'Role of the node').choices(['worker', 'manager']).default('worker'),
    )
    .option(...sshFlag),
);

export const upgradeCommand: Definition = defineCommand('swarm upgrade', runUpgrade, (command) =>
  command
    .description(
      'Upgrade one node after the other, over ssh, and stop at the first failure. Containers keep running',
    )
    .argument(
      '[package...]',
      'A .deb or .tar.gz for each architecture, instead of a copy of this installation',
    )
    .option('--node <node>', 'Only upgrade this node; can be repeated', collectText)
    .option(...sshFlag)
    .option('--ssh-user <user>', 'The user on the other nodes: root, or one who may use sudo'),
);

async function runAdd(
  { args: [destination = ''], options }: Parsed,
  context: CliContext,
): Promise<void> {
  if (!/^[^\s-]\S*$/.test(destination)) throw usage(`"${destination}" is not [USER@]HOST`);
  const file = text(options['package']);
  const given = file === null ? null : await readPackage(absolutePath(file, context.cwd));
  const role = options['role'] === 'manager' ? 'manager' : 'worker';
  const client = await context.daemon();
  const { token, address } = await client.call(createJoinToken, { body: { role } });
  await using server = await openServer(sshTargetFor(destination, options), context.env);
  const purpose = {
    NODE_TOKEN: token,
    NODE_MANAGER: address,
    NODE_VERSION: given?.version,
    NODE_ADDRESS: text(options['advertiseAddr']) ?? undefined,
  };
  const isDone = await installOn(
    server.target,
    { payload: packageFor(server, given).path, purpose },
    context.env,
  );
  if (!isDone)
    throw installFailure(`${destination} was not added`, 'fix the error above, and run this again');
  await context.out.write(`${destination} joined the swarm as a ${role}.\n`);
}

async function runUpgrade({ args, options }: Parsed, context: CliContext): Promise<void> {
  const packages = await Promise.all(args.map((file) => readPackage(absolutePath(file, context.cwd))));
  const client = await context.daemon();
  const chosen = await Promise.all(
    textList(options['node']).map((node) => client.call(inspectNode, { node })),
  );
  const offered = packages.length > 0 ? packages : ['amd64', 'arm64'].map(ownCopy);
  const steps = planUpgrade(await client.call(listNodes, {}), chosen, offered);
  if (packages.length === 0)
    for (const { node } of steps) refuseDowngrade(node.hostname, node.daemonVersion);
  const unlockKey = await unlockKeyOf(client);
  const destinationOf = (node: NodeSummary): string =>
    node.isSelf && client.remoteHost === undefined ? '' : (node.address ?? node.hostname);
  for (const { node } of steps) {
    const destination = destinationOf(node);
    if (
      destination !== '' &&
      !(await installOn(sshTargetFor(destination, options), { payload: '--check' }, context.env))
    )
      throw installFailure(
        `nothing was upgraded, because ssh can't log in to ${node.hostname} at ${destination}`,
        `settings in ~/.ssh/config and known_hosts must cover ${destination}; ` +
          'or use --ssh-user, and -o ProxyJump=HOST for a private address',
      );
  }
  for (const [index, { node, path, version }] of steps.entries()) {
    const name = node.hostname;
    await context.out.write(`Upgrading ${name} from ${node.daemonVersion} to ${version}\n`);
    const purpose = {
      NODE_ID: node.id,
      NODE_UNLOCK_KEY: node.role === 'manager' ? unlockKey : undefined,
    };
    const target = sshTargetFor(destinationOf(node), options);
    const isInstalled = await installOn(target, { payload: path, purpose }, context.env);
    if (isInstalled && (await becomesReady(client, node.id, version))) continue;
    const left = steps.slice(index).map((one) => `--node ${one.node.hostname}`);
    throw installFailure(
      isInstalled ? `${name} is not ready with version ${version}` : `the upgrade of ${name} failed`,
      `no further node was changed; when ${name} is fixed, continue with ${left.join(' ')}`,
    );
  }
  await context.out.write(`Upgraded: ${steps.map((one) => one.node.hostname).join(', ')}\n`);
}

/**
 * The package of each node, managers first, and of them the leader last. `chosen`: none means all. Errors: CLI_INSTALL,
 * also if restarting a manager could cost the majority.
 */
export function planUpgrade(
  nodes: readonly NodeSummary[],
  chosen: readonly NodeSummary[],
  packages: readonly Package[],
): (Package & { readonly node: NodeSummary })[] {
  const isChosen = ({ id }: NodeSummary): boolean =>
    chosen.length === 0 || chosen.some((one) => one.id === id);
  const down = nodes.filter((one) => (isChosen(one) || one.role === 'manager') && !isReady(one));
  if (down.length > 0)
    throw installFailure(
      `nothing was upgraded, because these nodes are not ready: ${down.map((one) => one.hostname).join(', ')}`,
      'start or remove them; --node leaves out workers',
    );
  const rank = (one: NodeSummary): number =>
    one.role === 'worker' ? 2 : Number(one.managerStatus === 'leader');
  return nodes
    .filter(isChosen)
    .toSorted((a, b) => rank(a) - rank(b) || a.hostname.localeCompare(b.hostname))
    .map((node) => {
      const [found, ...others] = packages.filter((one) => one.architecture === node.architecture);
      if (found !== undefined && others.length === 0) return { ...found, node };
      throw installFailure(
        `nothing was upgraded, because ${node.hostname} needs exactly one package for ${node.architecture}`,
        'give one for each architecture, or choose nodes with --node',
      );
    });
}

function isReady(node: NodeSummary): boolean {
  return node.status === 'ready' && node.managerStatus !== 'unreachable';
}

const readyMsMax = 120_000;
const readyPollMs = 250;

async function becomesReady(client: ApiClient, node: string, version: string): Promise<boolean> {
  const untilMs = realClock.monotonicMs() + readyMsMax;
  while (realClock.monotonicMs() < untilMs) {
    try {
      const found = await client.call(inspectNode, { node });
      if (isReady(found) && found.daemonVersion === version) return true;
    } catch (error) {
      // This node's daemon is starting, or the managers are choosing a leader.
      if (!isAppError(error)) throw error;
    }
    await realClock.sleep(readyPollMs);
  }
  return false;
}

async function unlockKeyOf(client: ApiClient): Promise<string | undefined> {
  try {
    return (await client.call(getUnlockKey, { body: {} })).unlockKey;
  } catch (error) {
    if (isAppError(error, 'DAEMON_NOT_LOCKED')) return undefined;
    throw error;
  }
}

function sshTargetFor(host: string, options: Parsed['options']): SshTarget {
  const user = text(options['sshUser']);
  const given = textList(options['sshOption']).flatMap((one) => ['-o', one]);
  return { host, user: null, port: null, options: [...(user === null ? [] : ['-l', user]), ...given] };
}
