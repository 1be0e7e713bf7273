import type { Definition } from '../../define-command.ts';
import { defineGroup } from '../../define-group.ts';

export const ingressCommand: Definition = defineGroup({
  name: 'ingress',
  about: 'Show the routes from host names to services, and manage their certificates',
  commands: {
    add: async () => (await import('../override.ts')).ingressAddCommand,
    dns: async () => (await import('./ingress-dns.ts')).ingressDnsCommand,
    logs: async () => (await import('./ingress-logs.ts')).ingressLogsCommand,
    ls: async () => (await import('./ingress-ls.ts')).ingressLsCommand,
    maintenance: async () => (await import('./ingress-maintenance.ts')).ingressMaintenanceCommand,
    renew: async () => (await import('./ingress-certificates.ts')).ingressRenewCommand,
    rm: async () => (await import('../override.ts')).ingressRmCommand,
    root: async () => (await import('./ingress-certificates.ts')).ingressRootCommand,
  },
  aliases: { list: 'ls', remove: 'rm' },
});
