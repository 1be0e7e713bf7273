import type { Definition } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';

/** `flotilla image …`: the top-level commands for images, with Docker's names. */
export const imageCommand: Definition = defineGroup({
  name: 'image',
  about: 'Manage images',
  commands: {
    build: async () => (await import('./build.ts')).buildCommand,
    history: async () => (await import('./history.ts')).historyCommand,
    import: async () => (await import('./import.ts')).importCommand,
    inspect: async () => (await import('./inspect.ts')).imageInspectCommand,
    load: async () => (await import('./load.ts')).loadCommand,
    ls: async () => (await import('./images.ts')).imagesCommand,
    policy: async () => (await import('./supply-chain/image-policy.ts')).imagePolicyCommand,
    prune: async () => (await import('./prune.ts')).imagePruneCommand,
    pull: async () => (await import('./pull.ts')).pullCommand,
    push: async () => (await import('./push.ts')).pushCommand,
    rm: async () => (await import('./rmi.ts')).rmiCommand,
    save: async () => (await import('./save.ts')).saveCommand,
    sbom: async () => (await import('./supply-chain/scan.ts')).sbomCommand,
    sign: async () => (await import('./supply-chain/image-signatures.ts')).signCommand,
    tag: async () => (await import('./tag.ts')).tagCommand,
    verify: async () => (await import('./supply-chain/image-signatures.ts')).verifyCommand,
  },
  aliases: { list: 'ls', remove: 'rm' },
});
