import type { Definition } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';

export const networkCommand: Definition = defineGroup({
  name: 'network',
  about: 'Manage networks',
  commands: {
    connect: async () => (await import('./network-connect.ts')).networkConnectCommand,
    create: async () => (await import('./network-create.ts')).networkCreateCommand,
    disconnect: async () => (await import('./network-connect.ts')).networkDisconnectCommand,
    inspect: async () => (await import('./inspect.ts')).networkInspectCommand,
    ls: async () => (await import('./network-ls.ts')).networkLsCommand,
    prune: async () => (await import('./prune.ts')).networkPruneCommand,
    rm: async () => (await import('./network-rm.ts')).networkRmCommand,
  },
  aliases: { list: 'ls', remove: 'rm' },
});
