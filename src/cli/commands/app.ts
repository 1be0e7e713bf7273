import { composeVerb } from '../application/compose-verb.ts';
import type { Definition } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';

const history = composeVerb(
  { words: 'app history', original: 'history' },
  async (context, flags, { args, options }) =>
    (await import('../compose/history.ts')).history(context, flags, args[0], options),
);

function startOrStop(original: 'start' | 'stop'): Definition {
  return composeVerb({ words: `app ${original}`, original }, async (context, flags, { args, options }) =>
    (await import('../compose/change.ts')).change(context, flags, original, args, options),
  );
}

export const appCommand: Definition = defineGroup({
  name: 'app',
  about: 'Show the history of an application, stop it, or remove it',
  commands: {
    history: async () => history,
    rm: async () => (await import('./app-rm.ts')).appRmCommand,
    start: async () => startOrStop('start'),
    stop: async () => startOrStop('stop'),
  },
  aliases: { remove: 'rm' },
});
