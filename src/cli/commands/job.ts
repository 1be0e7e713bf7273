import { type ListedJob, listJobs, runJob } from '../../api/schedules.ts';
import { AppError } from '../../base/app-error.ts';
import { awaitRun } from '../await-run.ts';
import { formatFlag } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';
import { listText } from '../print/rows.ts';
import { runsText, timetableCells, timetableColumns } from '../print/run-rows.ts';
import { jobsNamed } from '../service-names.ts';
import { logsFlags, runLogs } from './logs.ts';
import { scopedName } from '../../model/services/names.ts';

const ls = defineCommand('job ls', runLs, (command) =>
  command.description('List jobs with their next and last runs').option(...formatFlag),
);

const history = defineCommand('job history', runHistory, (command) =>
  command
    .description('List the last runs of a job')
    .argument('<job>')
    .option(...formatFlag),
);

const logs = defineCommand('job logs', runJobLogs, (command) =>
  logsFlags(command.description('Fetch the logs of the last run of a job').argument('<job>')),
);

const run = defineCommand('job run', runNow, (command) =>
  command
    .description('Run a job now, as it is deployed, and wait for its end')
    .argument('<job>')
    .option('-d, --detach', 'Only print the name of its container'),
);

export const jobCommand: Definition = defineGroup({
  name: 'job',
  about: 'Manage the jobs of applications',
  commands: {
    history: async () => history,
    logs: async () => logs,
    ls: async () => ls,
    run: async () => run,
  },
  aliases: { list: 'ls' },
});

async function runLs({ options }: Parsed, context: CliContext): Promise<void> {
  const jobs = await (await context.daemon()).call(listJobs, {});
  const columns = { Name: 'NAME', Schedule: 'SCHEDULE', State: 'STATE', ...timetableColumns };
  const rows = jobs.map((job) => ({
    Name: nameOf(job),
    Schedule: job.schedule ?? 'on demand',
    State: job.state,
    ...timetableCells(job, context.nowMs()),
  }));
  await context.out.write(listText(options, { columns, rows }));
}

async function runHistory({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const { runs } = await findJob(context, name);
  await context.out.write(runsText(runs, { format: String(options['format']), nowMs: context.nowMs() }));
}

async function runJobLogs({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const job = await findJob(context, name);
  const container = job.runs.find((one) => one.startedMs !== undefined)?.container;
  if (container === undefined)
    throw new AppError({
      code: 'CLI_NO_LOG',
      message: `no run of job ${nameOf(job)} has started`,
      hint: `flotilla job history ${nameOf(job)}`,
    });
  await runLogs({ args: [container], options }, context);
}

async function runNow({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const [client, job] = [await context.daemon(), await findJob(context, name)];
  const project = job.projectName;
  const started = await client.call(runJob, { project, job: job.name });
  await context.out.write(`${started.container}\n`);
  if (options['detach'] === true) return;
  const read = async (): Promise<ListedJob['runs'] | undefined> =>
    (await client.call(listJobs, { project })).find((one) => one.name === job.name)?.runs;
  await awaitRun(context, { run: started, read, what: `job ${nameOf(job)}` });
}

function nameOf({ projectName, name }: ListedJob): string {
  return scopedName(projectName, name);
}

async function findJob(context: CliContext, name: string): Promise<ListedJob> {
  const found = jobsNamed(await (await context.daemon()).call(listJobs, {}), name);
  const [job, ...others] = found;
  if (job !== undefined && others.length === 0) return job;
  throw new AppError({
    code: 'CLI_NO_SUCH_OBJECT',
    message: job === undefined ? `no such job: ${name}` : `several applications have a job ${name}`,
    hint: job === undefined ? 'flotilla job ls' : `name one of ${found.map(nameOf).join(', ')}`,
  });
}
