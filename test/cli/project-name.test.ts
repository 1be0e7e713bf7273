import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectNameOf } from '../../src/cli/compose/project-name.ts';

const valid = 'services: {web: {image: a}}';

test.for([
  ['.env has an error', { 'compose.yaml': valid, '.env': 'A="1' }, 'compose.yaml'],
  ['typo.yaml does not exist', { 'compose.yaml': valid }, 'typo.yaml'],
  ['the compose file has errors', { 'compose.yaml': 'services: [' }, 'compose.yaml'],
] as const)(
  'a command on deployed services warns that %s, and goes on',
  async ([cause, files, file]) => {
    using dir = mkdtempDisposableSync(join(tmpdir(), 'flotilla-name-'));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(dir.path, name), text);
    let printed = '';
    const context: any = {
      env: {},
      cwd: dir.path,
      err: { isTty: false, write: (text: string) => void (printed += text) },
      daemon: async () => ({ call: async () => ({ variables: {} }) }),
      daemonIfRunning: async () => null,
      messages: {},
    };
    expect((await projectNameOf(context, { projectName: 'shop', file: [file] })).name).toBe('shop');
    expect(printed).toContain(`: ${cause}; continuing with project shop`);
  },
);
