import type { Definition } from '../define-command.ts';
import { declareBuilderFlags } from '../build/other-flags.ts';
import { defineGroup, type Group } from '../define-group.ts';

/** `flotilla builder …` and `flotilla buildx …`, which are the same in Docker too. */
const group: Omit<Group, 'name'> = {
  about: 'Manage builds',
  commands: {
    build: async () => (await import('./build.ts')).buildCommand,
    create: async () => (await import('./builders.ts')).builderCreateCommand,
    imagetools: async () => (await import('./registry/manifest.ts')).imagetoolsCommand,
    inspect: async () => (await import('./builders.ts')).builderInspectCommand,
    ls: async () => (await import('./builders.ts')).builderLsCommand,
    prune: async () => (await import('./prune.ts')).builderPruneCommand,
    rm: async () => (await import('./builders.ts')).builderRmCommand,
    use: async () => (await import('./builders.ts')).builderUseCommand,
    version: async () => (await import('./builders.ts')).builderVersionCommand,
  },
  aliases: { b: 'build' },
  declare: declareBuilderFlags,
  notYet: {
    bake: 'there are no bake files: flotilla compose build builds the images of a compose file',
    dap: 'there is no debugger: build up to a stage with --target, and run that',
    'dial-stdio': 'builds run in the daemon: use flotilla build',
    du: 'the cache belongs to the daemon: flotilla system df -v lists the build cache',
    history: 'past builds are not recorded: flotilla history shows the steps of an image',
    policy: 'there are no build policies',
    stop: 'the builder is part of the daemon: it needs no stopping',
  },
};

export const builderCommand: Definition = defineGroup({ name: 'builder', ...group });
export const buildxCommand: Definition = defineGroup({ name: 'buildx', ...group });
