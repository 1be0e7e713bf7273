import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { printModes, progressPrinter } from '../../src/cli/print/modes.ts';
import { runProcess } from '../run-process.ts';
import { webService } from './service-summary.ts';

const main = join(import.meta.dirname, '../../src/cli/main.ts');

test('a command prints a warning once, even if several responses of the daemon have it', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-warnings-'));
  const asked: (string | undefined)[] = [];
  const server = createServer(({ url }, response) => {
    asked.push(url);
    response.setHeader('flotilla-warning', encodeURIComponent('may be outdated'));
    const error = { code: 'MANAGER_NO_QUORUM', message: 'no quorum' };
    const isList = url === '/v1/services';
    response.writeHead(isList ? 200 : 400, { 'content-type': 'application/json' });
    response.end(JSON.stringify(isList ? [webService] : { error }));
  });
  const socket = join(dir, 'flotilla.sock');
  server.listen(socket);
  await once(server, 'listening');
  try {
    const env = { FLOTILLA_SOCKET: socket, HOME: dir };
    const command = [main, 'service', 'rm', 'shop_web'];
    const { stderr } = await runProcess(() => spawn(process.execPath, command, { env, cwd: dir }), {});
    expect(asked.length).toBeGreaterThan(1);
    expect(stderr).toContain('MANAGER_NO_QUORUM');
    expect(stderr.match(/^WARN may be outdated$/gm)).toHaveLength(1);
  } finally {
    server.closeAllConnections();
    server.close();
    rmSync(dir, { recursive: true });
  }
});

test('the printers of a command print a warning once, and give advice the chosen server', () => {
  let text = '';
  const err = { write: (more: string) => void (text += more), isTty: false };
  const context = {
    env: {},
    err,
    out: err,
    commandNames: ['volume'],
    typed: { context: 'prod' },
  } as never;
  for (const title of ['plan', 'up']) {
    const printer = progressPrinter(context, printModes(context, {}), title);
    printer.event({ kind: 'warning', code: '', message: 'the disk is low' });
    const details = 'flotilla volume rm old';
    printer.event({ kind: 'progress', id: 'Volume old', status: 'done', text: 'Kept', details });
  }
  expect(text.match(/the disk is low/g)).toHaveLength(1);
  expect(text).toContain('flotilla --context prod volume rm old');
});
