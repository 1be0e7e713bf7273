import type { Definition } from '../../define-command.ts';
import { defineGroup } from '../../define-group.ts';

/** `domain` and `ingress` are two names of this group. */
export const ingressCommand = (name: 'domain' | 'ingress'): Definition =>
  defineGroup({
    name,
    about: 'Manage domains: their routes to services, and their certificates',
    commands: {
      add: async () => (await import('../override.ts')).addRouteCommand(name),
      dns: async () => (await import('./ingress-dns.ts')).ingressDnsCommand,
      logs: async () => (await import('./ingress-logs.ts')).ingressLogsCommand,
      ls: async () => (await import('./ingress-ls.ts')).ingressLsCommand,
      maintenance: async () => (await import('./ingress-maintenance.ts')).ingressMaintenanceCommand,
      renew: async () => (await import('./ingress-certificates.ts')).ingressRenewCommand,
      rm: async () => (await import('../override.ts')).removeRouteCommand(name),
      root: async () => (await import('./ingress-certificates.ts')).ingressRootCommand,
    },
    aliases: { list: 'ls', remove: 'rm' },
  });
