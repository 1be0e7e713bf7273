import type { Definition } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';

export const volumeCommand: Definition = defineGroup({
  name: 'volume',
  about: 'Manage volumes',
  commands: {
    'accept-loss': async () => (await import('./volume-accept-loss.ts')).volumeAcceptLossCommand,
    add: async () => (await import('./volume-add.ts')).volumeAddCommand,
    backup: async () => (await import('./backups/volume-data.ts')).volumeBackupCommand,
    create: async () => (await import('./volume-create.ts')).volumeCreateCommand,
    inspect: async () => (await import('./inspect.ts')).volumeInspectCommand,
    kept: async () => (await import('./volume-ls.ts')).volumeKeptCommand,
    ls: async () => (await import('./volume-ls.ts')).volumeLsCommand,
    move: async () => (await import('./backups/volume-data.ts')).volumeMoveCommand,
    promote: async () => (await import('./volume-promote.ts')).volumePromoteCommand,
    prune: async () => (await import('./prune.ts')).volumePruneCommand,
    'put-back': async () => (await import('./backups/volume-data.ts')).volumePutBackCommand,
    restore: async () => (await import('./backups/volume-data.ts')).volumeRestoreCommand,
    rm: async () => (await import('./volume-rm.ts')).volumeRmCommand,
    standby: async () => (await import('./volume-standby.ts')).volumeStandbyCommand,
  },
  notYet: { update: 'it only applies to CSI volumes, which are not supported' },
  aliases: { list: 'ls', remove: 'rm' },
});
