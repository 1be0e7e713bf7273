import { listNetworkOverlaps, type NetworkOverlap } from '../../api/networks.ts';
import { info } from '../../api/system.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { rootDirOf, runDirOf } from '../../base/daemon-dirs.ts';
import type { ValueOf } from '../../base/shape.ts';
import { narrowPathFix, silentNodeFix, takenPortFix } from '../../model/problems/network-fixes.ts';
import { isMac } from '../../os/desktop/lima.ts';
import { readWslFacts, wslChecks } from '../../os/desktop/wsl.ts';
import { examineMachine } from '../../os/doctor.ts';
import type { Check } from '../../os/doctor-disk.ts';
import { runPackaging } from '../../os/programs/packaging.ts';
import { localDaemon } from '../../os/rootless/own-daemon.ts';
import { rootlessChecks } from '../../os/rootless/requirements.ts';
import { type ApiClient, type CliContext, ExitWith } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { clusterChecks, etcdChecks, sessionChecks } from './doctor/doctor-cluster.ts';
import { dockerChecks } from './doctor/doctor-docker.ts';
import { macChecks } from './doctor/doctor-mac.ts';
import { configurationChecks, packetChecks } from './doctor/doctor-network.ts';

type NetworkInfo = ValueOf<typeof info.response.shape>['Network'];

/**
 * Prints each requirement, whether it is met, and how to fix it if not. Exits with 1 if a required one is not
 * met.
 */
export const doctorCommand: Definition = defineCommand('doctor', runDoctor, (command) =>
  command
    .description('Check this machine and show how to fix what is missing')
    .option('--fix', 'First install missing programs and, where systemd runs, the group and the service')
    .option('--format <format>', 'pretty or json', 'pretty'),
);

async function runDoctor({ options }: Parsed, context: CliContext): Promise<void> {
  if (options['fix'] === true && isMac())
    throw new AppError({
      code: 'CLI_USAGE',
      message: 'doctor --fix installs programs of Linux, which a Mac does not need',
      hint: 'flotilla doctor',
    });
  if (options['fix'] === true && !(await runPackaging(['fix.sh'], context.env))) throw new ExitWith(1);
  const { client, refusal } = await daemonOf(context);
  const checks = [
    ...(isMac()
      ? await macChecks(client, localDaemon(context.env))
      : await linuxChecks(client, context)),
    ...(client === null ? [] : await daemonChecks(client)),
  ];
  const missing = checks.filter((one) => !one.isOk && one.isRequired);
  if (options['format'] === 'json') context.out.write(`${JSON.stringify(checks)}\n`);
  else {
    for (const one of checks) {
      context.out.write(`${one.isOk ? '✔' : one.isRequired ? '✘' : '!'} ${one.name}: ${one.found}\n`);
      if (one.fix !== null) context.out.write(`    fix: ${one.fix}\n`);
    }
    const absent = missing.length === 0 ? 'not running; the next command starts it' : 'not running';
    context.out.write(
      client === null ? `! daemon: ${refusal?.message ?? absent}\n` : '✔ daemon: running\n',
    );
    if (refusal?.hint !== undefined) context.out.write(`    fix: ${refusal.hint}\n`);
    context.out.write(
      missing.length === 0
        ? 'All required checks passed.\n'
        : `Required checks that failed: ${missing.length}.\n`,
    );
  }
  if (missing.length > 0) throw new ExitWith(1);
}

async function linuxChecks(client: ApiClient | null, context: CliContext): Promise<Check[]> {
  const { env, isRootless } = localDaemon(context.env);
  const wsl = await readWslFacts(context.cwd, env);
  return [
    ...(wsl === null ? [] : wslChecks(wsl)),
    ...examineMachine({
      root: rootDirOf(env),
      runDir: runDirOf(env),
      hasDaemon: client !== null,
      ownChecks: isRootless ? rootlessChecks(env) : null,
    }),
    ...(await configurationChecks({ env })),
    ...(await packetChecks(client, context)),
    ...(await dockerChecks(env['DOCKER_HOST'])),
  ];
}

/** NOTE: users without access to the socket still get the other checks. */
async function daemonOf(
  context: CliContext,
): Promise<{ readonly client: ApiClient | null; readonly refusal: AppError | null }> {
  try {
    return { client: await context.daemonIfRunning('local'), refusal: null };
  } catch (error) {
    if (!isAppError(error)) throw error;
    return { client: null, refusal: error };
  }
}

async function daemonChecks(client: ApiClient): Promise<readonly Check[]> {
  const { Network: network } = await client.call(info, {});
  return [
    ...(await subnetChecks(client)),
    ...repairChecks(network),
    ...((await clusterChecks(client)) ?? [...(await sessionChecks(client)), ...workerChecks(network)]),
    ...(await etcdChecks(client)),
  ];
}

/** Checks whether addresses of our networks overlap with other routes of the host. */
async function subnetChecks(client: ApiClient): Promise<readonly Check[]> {
  const base = { name: 'subnets', isRequired: false };
  try {
    const overlaps = await client.call(listNetworkOverlaps, {});
    if (overlaps.length === 0)
      return [
        {
          ...base,
          isOk: true,
          found: 'no network overlaps with another network of this host',
          fix: null,
        },
      ];
    return overlaps.map((one) => ({
      ...base,
      isOk: false,
      found:
        `network ${one.networkName} (${one.subnet}) overlaps with ${one.meets.join(', ')}, ` +
        'which this host reaches by another route: only one of the two is reachable',
      fix: fixOf(one),
    }));
  } catch (error) {
    if (!isAppError(error)) throw error;
    return [
      {
        ...base,
        isOk: false,
        found: `the daemon could not check them: ${error.message}`,
        fix: 'if the daemon runs another version, restart it: sudo systemctl restart flotilla',
      },
    ];
  }
}

const failed = { isOk: false, isRequired: false };

/** What other programs have changed. */
function repairChecks({ repaired = {} }: NetworkInfo): readonly Check[] {
  const repairs = Object.entries(repaired).flatMap(([kind, count]) =>
    count > 0 ? [`${kind} (${count})`] : [],
  );
  const check = {
    ...failed,
    name: 'network',
    found: `repaired after changes by other programs: ${repairs.join(', ')}`,
    fix: 'find out which program flushes rules or removes links and routes: a firewall or a network manager',
  };
  return repairs.length === 0 ? [] : [check];
}

/** A worker has no list of problems, but knows what is wrong with its own network. */
function workerChecks({
  silentNodes = [],
  narrowPaths = [],
  portProblems = [],
}: NetworkInfo): readonly Check[] {
  return [
    ...silentNodes.map((node) => ({
      ...failed,
      name: 'nodes',
      found: `${node} does not answer: its containers can't be reached from here`,
      fix: silentNodeFix,
    })),
    ...narrowPaths.map(({ hostname, mtu }) => ({
      ...failed,
      name: 'nodes',
      found: `large packets to ${hostname} vanish, so containers now send at most ${mtu} bytes that way`,
      fix: narrowPathFix(mtu),
    })),
    ...portProblems.map((one) => ({
      ...failed,
      name: 'published ports',
      found: one.message,
      fix: takenPortFix(one),
    })),
  ];
}

function fixOf({ networkName, projectName, isOfFile }: NetworkOverlap): string {
  if (isOfFile)
    return (
      `choose another subnet for ${networkName} in its compose file (networks: … ipam:), then run ` +
      'flotilla compose up -d'
    );
  const again =
    projectName === null
      ? 'recreate it'
      : `recreate it to get a free subnet: flotilla compose -p ${projectName} down, then up -d`;
  return `${again}; to avoid those addresses in future, set addressPools in /etc/flotilla/config.json`;
}
