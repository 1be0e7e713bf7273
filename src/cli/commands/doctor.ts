import { listNetworkOverlaps, type NetworkOverlap } from '../../api/networks.ts';
import { listNodes, type NodeSummary } from '../../api/nodes.ts';
import { info } from '../../api/system.ts';
import { type AppError, isAppError } from '../../base/app-error.ts';
import { rootDirOf, runDirOf } from '../../base/daemon-dirs.ts';
import { overlayPortsDefault } from '../../model/node-network.ts';
import { examineMachine } from '../../os/doctor.ts';
import type { Check } from '../../os/doctor-disk.ts';
import { runPackaging } from '../../os/packaging.ts';
import { type ApiClient, type CliContext, ExitWith } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { proxyChecks } from './doctor-ingress.ts';
import { packetChecks } from './doctor-network.ts';
import { scheduleChecks } from './doctor-schedules.ts';
import { etcdChecks } from './doctor-store.ts';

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
  const { env } = context;
  if (options['fix'] === true && !(await runPackaging(['fix.sh'], env))) throw new ExitWith(1);
  const { client, refusal } = await daemonOf(context);
  const checks = [
    ...examineMachine({ root: rootDirOf(env), runDir: runDirOf(env), hasDaemon: client !== null }),
    ...(await packetChecks(client, context)),
    ...(await scheduleChecks(client)),
    ...(client === null ? [] : [...(await subnetChecks(client)), ...(await networkChecks(client))]),
    ...(client === null ? [] : await proxyChecks(client)),
    ...(client === null ? [] : await etcdChecks(client)),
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

/** NOTE: users without access to the socket still get the other checks. */
async function daemonOf(
  context: CliContext,
): Promise<{ readonly client: ApiClient | null; readonly refusal: AppError | null }> {
  try {
    return { client: await context.daemonIfRunning(), refusal: null };
  } catch (error) {
    if (!isAppError(error)) throw error;
    return { client: null, refusal: error };
  }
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

/** What other programs have changed, and the nodes whose containers are unreachable. */
async function networkChecks(client: ApiClient): Promise<readonly Check[]> {
  const { repaired = {}, silentNodes = [], portProblems = [] } = (await client.call(info, {})).Network;
  const repairs = Object.entries(repaired).flatMap(([kind, count]) =>
    count > 0 ? [`${kind} (${count})`] : [],
  );
  const base = { isOk: false, isRequired: false };
  const repairCheck = {
    ...base,
    name: 'network',
    found: `repaired after changes by other programs: ${repairs.join(', ')}`,
    fix: 'find out which program flushes rules or removes links and routes: a firewall or a network manager',
  };
  return [
    ...(repairs.length === 0 ? [] : [repairCheck]),
    ...(await downNodes(client)).map(({ hostname, address }) => ({
      ...base,
      name: 'nodes',
      found: `${hostname} (${address ?? 'no address'}) is down: the managers have lost contact with it`,
      fix: 'check that it is up, that its daemon is running, and that it reaches port 2377/tcp of the managers',
    })),
    ...silentNodes.map((node) => ({
      ...base,
      name: 'nodes',
      found: `${node} does not answer: its containers can't be reached from here`,
      fix:
        `check that it is up, and open port ${overlayPortsDefault.encrypted}/udp between the nodes; ` +
        'if both are behind NAT, one of them needs this port forwarded',
    })),
    ...portProblems.map(({ message }) => ({
      ...base,
      name: 'published ports',
      found: message,
      fix: 'stop the program that uses it, or publish another port',
    })),
  ];
}

/** Only managers know. */
async function downNodes(client: ApiClient): Promise<readonly NodeSummary[]> {
  try {
    return (await client.call(listNodes, {})).filter((one) => one.status === 'down');
  } catch (error) {
    if (!isAppError(error)) throw error;
    return [];
  }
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
