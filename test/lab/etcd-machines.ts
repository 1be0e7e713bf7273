import { join } from 'node:path';
import { type LabEtcd, startEtcd } from './etcd.ts';
import type { Machine } from './machine.ts';

/** Starts a member of etcd on each of these machines, with TLS and authentication. */
export function startEtcdOn(machines: readonly Machine[]): Promise<LabEtcd> {
  return startEtcd({
    dir: join(machines[0]?.dir ?? '', 'etcd'),
    members: machines.map((machine) => ({
      host: machine.address,
      clientPort: 2379,
      peerPort: 2380,
      spawn: (file, args, options) => machine.startInNetwork([file, ...args], options),
    })),
  });
}

/** The URL and the flags for `swarm init --store` and `swarm set-store`. `name`: a prefix below the permitted one. */
export function storeArguments(
  { access, files }: LabEtcd,
  { name = 'first', passwordFile = files.password }: { name?: string; passwordFile?: string } = {},
): readonly string[] {
  return [
    `etcd://${access.endpoints.join(',')}/flotilla/${name}`,
    `--store-ca=${files.ca}`,
    `--store-cert=${files.cert}`,
    `--store-key=${files.key}`,
    `--store-user=${access.login?.user ?? ''}`,
    `--store-password-file=${passwordFile}`,
  ];
}
