import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, createClient } from '../../src/api/client.ts';
import { listJobs, runJob } from '../../src/api/schedules.ts';
import { changeVariables } from '../../src/api/revisions.ts';
import { deploy } from '../../src/deploy/deploy.ts';
import { httpTransport } from '../../src/wire/http-client.ts';
import { eventually } from '../e2e/product/world.ts';
import type { Machine } from './machine.ts';

/** Each has a service `web`, a volume `data` and a job `report`. None publishes a port, or has a route. */
export const usedApplications = ['blog', 'wiki', 'tickets', 'invoices'] as const;

const leapDay = '0 0 29 2 *';
/** Containers take most of the time, so the other deployments only change the job. */
const replaceEvery = 10;

const file = `
services:
  web:
    image: busybox
    command: [sh, -c, "echo \${RELEASE} >/data/release; exec httpd -f -h /data"]
    restart: always
    stop_signal: KILL
    volumes: [data:/data]
jobs:
  report:
    image: busybox
    command: [echo, "report \${ROUND}"]
    network_mode: none
    triggers: { schedule: ["${leapDay}"] }
volumes: { data: {} }
`;

type UseOptions = {
  /** The command whose daemon is used, such as that of a release. By default, it is the one of this checkout. */
  readonly command?: Pick<Machine, 'ok'>;
  /** The deployments of each application. Its job runs after every second one. */
  readonly rounds?: number;
};

/**
 * Gives a new machine a past: by default 200 deployments, 100 job runs, backups and a power cut. Afterwards, it is a
 * single server on which `usedApplications` run. Its backup schedules are `state` and, for the blog, `nightly`.
 * The lab needs a mirror, and the host needs restic.
 */
export async function makeUsedServer(
  machine: Machine,
  { command = machine, rounds = 50 }: UseOptions = {},
): Promise<void> {
  await command.ok(['pull', 'busybox']);
  // This process calls the API, because starting the command hundreds of times would take minutes.
  const socketPath = machine.pathOnHost(join(machine.dir, 'run', 'flotilla.sock'));
  const client = createClient(httpTransport({ socketPath }));
  await Promise.all(
    usedApplications.map((project) =>
      deployOften(client, { project, cwd: join(machine.dir, project), rounds }),
    ),
  );
  await backUp(machine, command);
  await machine.powerOff();
  await machine.powerOn();
  await eventually(
    () => command.ok(['ps', '--format', '{{.Names}}']),
    (names) => usedApplications.every((project) => names.includes(`${project}-web-1`)),
    60_000,
  );
}

/** The variables with which commands find the backups of a used server. */
export function backupEnvOf(machine: Machine): Record<string, string> {
  return { RESTIC_REPOSITORY: join(machine.dir, 'restic'), RESTIC_PASSWORD: 'horse' };
}

async function deployOften(
  client: Client<unknown>,
  { project, cwd, rounds }: { readonly project: string; readonly cwd: string; readonly rounds: number },
): Promise<void> {
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'compose.yaml'), file);
  for (let round = 0; round < rounds; round += 1) {
    const variables = {
      ROUND: { value: `${round}` },
      RELEASE: { value: `v${Math.floor(round / replaceEvery)}` },
    };
    await client.call(changeVariables, { project, body: { variables } });
    await Array.fromAsync(deploy({ cwd, env: {} }, {}, client));
    if (round % 2 === 0) await runReport(client, project);
  }
}

async function runReport(client: Client<unknown>, project: string): Promise<void> {
  await client.call(runJob, { project, job: 'report' });
  await eventually(
    async () => (await client.call(listJobs, { project }))[0]?.runs[0],
    (run) => run?.state === 'succeeded',
    60_000,
  );
}

async function backUp(machine: Machine, command: Pick<Machine, 'ok'>): Promise<void> {
  const states = join(machine.dir, 'states');
  mkdirSync(states);
  const schedules = { state: ['--store', states], nightly: ['--application', 'blog', '--init'] };
  for (const [name, flags] of Object.entries(schedules)) {
    await command.ok(['backup', 'schedule', name, '--cron', leapDay, ...flags], {
      env: backupEnvOf(machine),
    });
    await command.ok(['backup', 'run', name], { timeoutMs: 120_000 });
  }
}
