import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { condaPrefix } from '../e2e/programs.ts';

export const s3Port = 8333;

/** The variables with which restic gets in. */
export const s3Login = { AWS_ACCESS_KEY_ID: 'the-key', AWS_SECRET_ACCESS_KEY: 'the-secret' };

/** The server's parts meet at sockets in /tmp that are named after their ports, so two servers would mix. */
const withOwnTmp = [
  'unshare',
  '--mount',
  'sh',
  '-c',
  'mount --bind . /mnt && cd /mnt && mount -t tmpfs tmp /tmp && exec "$0" "$@"',
];

/** Prepares `dir` for a real S3 server, and returns the command that runs it there. */
export async function s3Command(dir: string, address: string): Promise<string[]> {
  mkdirSync(dir);
  const identity = {
    name: 'backup',
    credentials: [{ accessKey: s3Login.AWS_ACCESS_KEY_ID, secretKey: s3Login.AWS_SECRET_ACCESS_KEY }],
    actions: ['Admin', 'Read', 'Write', 'List'],
  };
  writeFileSync(join(dir, 's3.json'), JSON.stringify({ identities: [identity] }));
  return [
    ...withOwnTmp,
    join(await condaPrefix('seaweedfs=4.18'), 'bin/weed'),
    'server',
    '-dir=.',
    `-ip=${address}`,
    '-s3',
    '-s3.config=s3.json',
    '-master.telemetry=false',
    '-master.volumeSizeLimitMB=200',
    '-volume.max=30',
  ];
}
