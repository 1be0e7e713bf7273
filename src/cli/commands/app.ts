import { composeVerb } from '../application/compose-verb.ts';
import type { ComposeFlags } from '../compose/flags.ts';
import { usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import type { Definition } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';
import { visibleServices } from '../name-hint.ts';

const history = composeVerb(
  { words: 'app history', original: 'history' },
  async (context, flags, { args, options }) =>
    (await import('../compose/history.ts')).history(context, flags, args[0], options),
);

const cp = composeVerb({ words: 'app cp', original: 'cp' }, async (context, flags, { args, options }) =>
  (await import('../compose/cp.ts')).cp(context, flags, args, options),
);

const portForward = composeVerb(
  { words: 'app port-forward', original: 'port-forward' },
  async (context, flags, { args: [service = '', ...ports], options }) =>
    (await import('../compose/port-forward.ts')).portForward(
      context,
      flags,
      { service, ports },
      options,
    ),
);

function startOrStop(original: 'start' | 'stop'): Definition {
  return composeVerb(
    { words: `app ${original}`, original },
    async (context, flags, { args, options }) => {
      const [name] = args;
      if (name !== undefined && (await isApplication(context, name, flags)))
        throw usage(
          `${name} is an application, but this command takes the names of services`,
          original === 'stop' ? `flotilla app stop -p ${name}` : `flotilla app start -p ${name}`,
        );
      await (await import('../compose/change.ts')).change(context, flags, original, args, options);
    },
  );
}

/** Whether a word names an application, and no service of the chosen one. */
async function isApplication(
  context: CliContext,
  name: string,
  { projectName }: ComposeFlags,
): Promise<boolean> {
  const services = await visibleServices(context);
  return (
    services.some((one) => one.projectName === name) &&
    !services.some((one) => one.projectName === projectName && one.serviceName === name)
  );
}

export const appCommand: Definition = defineGroup({
  name: 'app',
  about: 'Manage an application: history, scale, cp, port-forward, stop, start, rm',
  commands: {
    cp: async () => cp,
    history: async () => history,
    'port-forward': async () => portForward,
    rm: async () => (await import('./app-rm.ts')).appRmCommand,
    scale: async () => (await import('../service/change-service.ts')).appScaleCommand,
    start: async () => startOrStop('start'),
    stop: async () => startOrStop('stop'),
  },
  aliases: { remove: 'rm' },
});
