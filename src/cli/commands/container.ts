import type { Definition } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';

/** `flotilla container …`: the top-level commands for containers, with Docker's names. */
export const containerCommand: Definition = defineGroup({
  name: 'container',
  about: 'Manage containers',
  commands: {
    attach: async () => (await import('./attach.ts')).attachCommand,
    commit: async () => (await import('./commit.ts')).commitCommand,
    cp: async () => (await import('./cp.ts')).cpCommand,
    create: async () => (await import('./run.ts')).createCommand,
    diff: async () => (await import('./diff.ts')).diffCommand,
    exec: async () => (await import('./exec.ts')).execCommand,
    export: async () => (await import('./export.ts')).exportCommand,
    inspect: async () => (await import('./inspect.ts')).containerInspectCommand,
    kill: async () => (await import('./container-commands.ts')).killCommand,
    logs: async () => (await import('./logs.ts')).logsCommand,
    ls: async () => (await import('./ps.ts')).psCommand,
    pause: async () => (await import('./container-commands.ts')).pauseCommand,
    port: async () => (await import('./port.ts')).portCommand,
    prune: async () => (await import('./prune.ts')).containerPruneCommand,
    rename: async () => (await import('./container-commands.ts')).renameCommand,
    restart: async () => (await import('./container-commands.ts')).restartCommand,
    rm: async () => (await import('./rm.ts')).rmCommand,
    run: async () => (await import('./run.ts')).runCommand,
    start: async () => (await import('./attach.ts')).startCommand,
    stop: async () => (await import('./container-commands.ts')).stopCommand,
    stats: async () => (await import('./stats.ts')).statsCommand,
    top: async () => (await import('./container-commands.ts')).topCommand,
    unpause: async () => (await import('./container-commands.ts')).unpauseCommand,
    update: async () => (await import('./update.ts')).updateCommand,
    wait: async () => (await import('./container-commands.ts')).waitCommand,
  },
  aliases: { list: 'ls', ps: 'ls', remove: 'rm' },
});
