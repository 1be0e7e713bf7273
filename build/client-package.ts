import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { programVersion } from '../src/base/version.ts';
import { encodeTarHeader, tarEnd, tarPadding } from '../src/os/tar-header.ts';

const manifest = {
  name: 'flotilla-client',
  version: programVersion,
  description: 'The flotilla command alone, for laptops and pipelines that deploy to a server.',
  license: 'MIT',
  bin: { flotilla: 'bin/flotilla.cjs' },
  engines: { node: '>=26' },
};

/** What `setup`, `node add` and `swarm upgrade` need to install a package on a server. */
const installer = ['common.sh', 'on-node.sh', 'over-ssh.sh'];

/** Packs the command of the build in `dist` as an npm package. The same build gives the same bytes. */
export function clientPackage(root: string, dist: string): Buffer {
  const chunks = readdirSync(join(dist, 'command')).map((name) => `command/${name}`);
  const built = ['flotilla.cjs', 'command.txt', 'licenses.md', ...chunks.toSorted()];
  return gzipSync(
    Buffer.concat([
      entry('package.json', Buffer.from(`${JSON.stringify(manifest, null, 2)}\n`)),
      entry('LICENSE', readFileSync(join(root, 'LICENSE'))),
      entry(manifest.bin.flotilla, readFileSync(join(root, 'packaging/client-entry.cjs')), 0o755),
      ...installer.map((name) =>
        entry(`packaging/${name}`, readFileSync(join(root, 'packaging', name)), 0o755),
      ),
      ...built.map((name) => entry(`dist/${name}`, readFileSync(join(dist, name)))),
      tarEnd,
    ]),
  );
}

function entry(path: string, content: Buffer, mode: number = 0o644): Buffer {
  const header = encodeTarHeader({
    kind: 'file',
    path: Buffer.from(`package/${path}`),
    linkTarget: new Uint8Array(),
    mode,
    uid: 0,
    gid: 0,
    sizeBytes: content.length,
    modified: { seconds: 1, nanoseconds: 0 },
    device: { major: 0, minor: 0 },
    xattrs: new Map(),
  });
  return Buffer.concat([header, content, tarPadding(content.length)]);
}
