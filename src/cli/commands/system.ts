import type { Definition } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';

export const systemCommand: Definition = defineGroup({
  name: 'system',
  about: 'Manage this node',
  commands: {
    client: async () => (await import('./remote/client-package.ts')).clientCommand,
    df: async () => (await import('./system-df.ts')).systemDfCommand,
    'dial-stdio': async () => (await import('./remote/stdio.ts')).dialStdioCommand,
    events: async () => (await import('./events.ts')).eventsCommand,
    info: async () => (await import('./info.ts')).infoCommand,
    prune: async () => (await import('./prune.ts')).systemPruneCommand,
    'serve-stdio': async () => (await import('./remote/stdio.ts')).serveStdioCommand,
  },
});
