import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../../tidy/rooms.ts';

test('a daemon with the embedded store loads neither the store in etcd nor gRPC', () => {
  const loaded = new Set(['main.ts', 'node-store.ts'].map((name) => join(root, 'src/daemon', name)));
  for (const path of loaded)
    for (const [, name = ''] of readFileSync(path, 'utf8').matchAll(
      /^import (?!type )[^']*'(\.[^']*\.ts)';/gm,
    ))
      loaded.add(join(dirname(path), name));
  const names = Array.from(loaded, (path) => relative(join(root, 'src'), path));
  expect(names).toContain('manager/store/open-store.ts');
  expect(names.filter((name) => /^(manager\/etcd|rpc)\//.test(name))).toEqual([]);
});
