import type { Client } from '../../api/client.ts';
import { updateService } from '../../api/deploy.ts';
import { putService } from '../../api/service-details.ts';
import { listServices, rollbackService, scaleProject, type ServiceSummary } from '../../api/services.ts';
import { withSwarmRestarts } from '../../deploy/as-stack.ts';
import { imageOnServer, isOnlyOnServer } from '../../deploy/images.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { Service } from '../../model/project.ts';
import { text, textList, usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { eachName } from '../each-name.ts';
import { readEnvFile } from '../env-file.ts';
import { collectText } from '../filters.ts';
import { guardedIfKnown, resolvingIfKnown } from '../../deploy/older-leader.ts';
import { hasOtherNodes } from '../../deploy/other-nodes.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { loginsForPull } from '../registry-logins.ts';
import { runChange } from '../run-change.ts';
import { isPull } from '../run/follow-run.ts';
import { findService, readService } from '../service-names.ts';
import { declareServiceFlags, withFlags } from './service-flags.ts';
import { asJoined, withJoinedHost } from './host-flags.ts';
import { withKeys, withNetworkNames } from './object-keys.ts';
import { wordsOf } from './read-flag.ts';
import { withHostMode } from '../../model/services/host-network.ts';
import { serviceNameOf } from '../../model/services/names.ts';
import { isAppError, nullIfRefused } from '../../base/app-error.ts';
import { isEqual } from '../../base/record.ts';
import { limits } from '../../base/limits.ts';
import { applicationOf, withApplication } from '../application/application.ts';

type Options = Readonly<Record<string, unknown>>;
type Resolving = { readonly resolveImage?: 'always' | 'never' };

/** `version`: the one that is replaced; null for a new service, which is an application of the same name. */
type Written = {
  readonly project: string;
  readonly service: string;
  readonly body: {
    readonly spec: Service;
    readonly version: number | null;
    readonly forceRecreate?: boolean;
  };
};

export const updateCommand: Definition = defineCommand('service update', runUpdate, (command) =>
  declareServiceFlags(command, { isUpdate: true })
    .description('Update a service. The next `compose up` applies the compose file again')
    .argument('<service>')
    .option('--args <command>', 'Service command args')
    .option('--force', 'Force update even if no changes require it')
    .option('--image <string>', 'Service image tag')
    .option('--rollback', 'Rollback to previous specification'),
);

async function runUpdate({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const service = await findService(client, names[0] ?? '');
  if (options['rollback'] === true) {
    const { spec } = await readService(client, service);
    const asked = await withChange(context, service, options).catch(nullIfRefused);
    if (!isEqual(asked?.spec, spec))
      await context.err.write(
        'warning: with --rollback, flags that change the service have no effect\n',
      );
    return rollBack(context, service, options);
  }
  await change(context, options, async function* (signal) {
    // The flags say what to change, so they also apply to a definition that somebody else has just stored.
    let forceRecreate = options['force'] === true;
    for (let tries = 1; ; tries++) {
      const { spec, version } = await withChange(context, service, options);
      const place = { project: service.projectName, service: service.serviceName };
      const resolving = text(options['image']) === null ? {} : resolvingOf(options);
      try {
        return yield* write(
          context,
          { ...place, body: { spec, version, forceRecreate } },
          { resolving, signal },
        );
      } catch (error) {
        if (tries === limits.serviceUpdateTriesMax) throw error;
        if (isAppError(error, 'CLUSTER_VERSION_OUTDATED')) continue;
        if (!isAppError(error, 'CLUSTER_OVERRULED')) throw error;
        // A later update that keeps this change doesn't overrule it. The next try only waits for that update.
        const later = await withChange(context, service, options);
        if (!later.hasChange || isEqual(later.spec, spec)) throw error;
        forceRecreate = false;
      }
    }
  });
  context.out.write(`${serviceNameOf(service)}\n`);
}

/** Applies the flags to the present definition. `hasChange`: the service already runs with what they ask for. */
async function withChange(
  context: CliContext,
  service: ServiceSummary,
  options: Options,
): Promise<{ readonly spec: Service; readonly version: number; readonly hasChange: boolean }> {
  const client = await context.daemon();
  const { summary, spec, names: known } = await readService(client, service);
  const [image, command] = [text(options['image']), text(options['args'])];
  const present = (options['networkAdd'] ?? options['networkRm']) === undefined ? spec : asJoined(spec);
  const keyed = withKeys(await withNetworkNames(options, client), { spec: present, known, context });
  const flagged = withFlags(await withPullOf(present, image, client), keyed, {
    isUpdate: true,
    context,
  });
  const changed: Service = {
    ...withJoinedHost(spec, flagged),
    ...(image === null ? {} : { image }),
    ...(command === null ? {} : { command: wordsOf('args', command) }),
  };
  const hasChange = summary.desired === 'running' && isEqual(changed, spec);
  return { spec: changed, version: summary.version, hasChange };
}

/** Lets a service with `build` pull the image of `--image`, unless that has been built on the server. */
async function withPullOf(
  spec: Service,
  image: string | null,
  client: Client<unknown>,
): Promise<Service> {
  const { pull_policy: policy, ...pulling } = spec;
  if (policy !== 'build' || image === null) return spec;
  const found = await imageOnServer(image, { client });
  // Another manager may have built the present image.
  const isBuilt = found === null ? image === spec.image : isOnlyOnServer(image, found);
  return isBuilt ? spec : pulling;
}

/** Stores a definition, with the user's logins for its image, and follows the change. */
async function* write(
  context: CliContext,
  { body: { version, ...given }, ...place }: Written,
  { resolving, signal }: { readonly resolving: Resolving; readonly signal: AbortSignal },
): AsyncGenerator<ChangeEvent, void, undefined> {
  const client = await context.daemon();
  const { image } = given.spec;
  const logins = await loginsForPull(image === undefined ? [] : [image], context.env, {
    isForOthers: await hasOtherNodes(client),
  });
  const guard = version === null ? { version, isAlone: true } : { version };
  yield* resolvingIfKnown((isKnown) =>
    guardedIfKnown(guard, async function* (known) {
      // Up to 0.2.0, a leader only creates a service with the call that reports no progress.
      if (version === null && known !== guard) {
        const { warnings } = await client.call(
          putService,
          { ...place, body: { ...given, logins, version, isAlone: true } },
          signal,
        );
        for (const message of warnings) yield { kind: 'warning', code: 'DAEMON_NODE_OUTDATED', message };
      }
      const body = { ...given, logins, ...known, ...(isKnown ? resolving : {}) };
      yield* client.events(updateService, { ...place, body }, signal);
    }),
  );
}

export const rollbackCommand: Definition = defineCommand('service rollback', runRollback, (command) =>
  command
    .description("Revert changes to a service's configuration")
    .argument('<service>')
    .option('-d, --detach', 'Exit immediately instead of waiting for the service to converge')
    .option('-q, --quiet', 'Suppress progress output'),
);

async function runRollback({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  await rollBack(context, await findService(await context.daemon(), names[0] ?? ''), options);
}

async function rollBack(context: CliContext, service: ServiceSummary, options: Options): Promise<void> {
  const client = await context.daemon();
  const { projectName: project, serviceName } = service;
  await change(context, options, (signal) =>
    client.events(rollbackService, { project, service: serviceName }, signal),
  );
  context.out.write(`${serviceNameOf(service)}\n`);
}

export const createCommand: Definition = defineCommand('service create', runCreate, (command) =>
  declareServiceFlags(command, { isUpdate: false })
    .description('Create a new service')
    .argument('<image>')
    .argument('[command...]')
    .option('--name <string>', 'Service name')
    .option(
      '--mode <string>',
      'Service mode ("replicated", "global", "replicated-job", "global-job")',
      'replicated',
    )
    .option('--env-file <list>', 'Read in a file of environment variables', collectText)
    .passThroughOptions(),
);

async function runCreate({ args: given, options }: Parsed, context: CliContext): Promise<void> {
  const [image = '', ...words] = given;
  const name = text(options['name']) ?? nameFor(image, context.nowMs());
  const client = await context.daemon();
  const lines = textList(options['envFile']).flatMap((file) => readEnvFile(file, context.cwd));
  const described = withFlags(
    {
      image,
      command: words.length === 0 ? null : words,
      entrypoint: null,
      deploy: { mode: String(options['mode']), resources: {}, placement: {} },
    },
    { ...(await withNetworkNames(options, client)), env: [...lines, ...textList(options['env'])] },
    { isUpdate: false, context },
  );
  const body = { spec: withSwarmRestarts(withHostMode(described, (name) => name)), version: null };
  await change(context, options, (signal) =>
    write(context, { project: name, service: name, body }, { resolving: resolvingOf(options), signal }),
  );
  const made = (await client.call(listServices, { project: name }))[0];
  context.out.write(`${made?.id ?? name}\n`);
}

export const scaleCommand: Definition = defineCommand('service scale', runScale, (command) =>
  command
    .description(
      'Scale one or multiple replicated services.\nThe number is kept until a compose file specifies ' +
        'another one',
    )
    .argument('<service=replicas...>')
    .option('-d, --detach', 'Exit immediately instead of waiting for the service to converge'),
);

async function runScale({ args: given, options }: Parsed, context: CliContext): Promise<void> {
  const requested = given.map(scaleOf);
  const client = await context.daemon();
  await eachName(
    context,
    requested.map((one) => one.name),
    async (name) => {
      const replicas = requested.find((one) => one.name === name)?.replicas ?? 0;
      const service = await findService(client, name);
      const input = {
        project: service.projectName,
        body: { replicas: { [service.serviceName]: replicas } },
      };
      await change(context, options, (signal) => client.events(scaleProject, input, signal), 'scale');
      await context.out.write(`${serviceNameOf(service)} scaled to ${replicas}\n`);
    },
  );
}

export const appScaleCommand: Definition = defineCommand('app scale', runAppScale, (command) =>
  withApplication(command)
    .description('Set how many containers services have')
    .argument('<service=replicas...>'),
);

async function runAppScale({ args, options }: Parsed, context: CliContext): Promise<void> {
  const replicas = Object.fromEntries(args.map(scaleOf).map((one) => [one.name, one.replicas]));
  const input = { project: await applicationOf(context, options), body: { replicas } };
  const client = await context.daemon();
  await change(context, options, (signal) => client.events(scaleProject, input, signal), 'scale');
  for (const [name, count] of Object.entries(replicas))
    await context.out.write(`${name} scaled to ${count}\n`);
}

function scaleOf(given: string): { readonly name: string; readonly replicas: number } {
  const [name = '', replicas = '', ...rest] = given.split('=');
  if (name === '' || !/^\d+$/.test(replicas) || rest.length > 0)
    throw usage(`the argument must be SERVICE=REPLICAS, not "${given}"`);
  return { name, replicas: Number(replicas) };
}

function resolvingOf(options: Options): Resolving {
  return { resolveImage: options['resolveImage'] === false ? 'never' : 'always' };
}

async function change(
  context: CliContext,
  options: Options,
  call: (signal: AbortSignal) => AsyncIterable<ChangeEvent>,
  verb: 'up' | 'scale' = 'up',
): Promise<void> {
  const progress = options['quiet'] === true || options['detach'] === true ? { progress: 'quiet' } : {};
  const printer = progressPrinter(context, printModes(context, progress), verb);
  if (options['detach'] === true) {
    const watch = new AbortController();
    for await (const event of call(watch.signal)) {
      if (event.kind === 'warning') printer.event(event);
      // The first other event comes once the change is stored.
      else if (!isPull(event)) break;
    }
    return watch.abort();
  }
  await runChange({ context, printer, call });
}

/** `nginx:1.27` → `nginx-1a2b`. */
function nameFor(image: string, nowMs: number): string {
  const base = image.split('@')[0]?.split('/').at(-1)?.split(':')[0] ?? '';
  return `${base}-${nowMs.toString(36).slice(-4)}`;
}
