import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { needDebian } from '../programs.ts';
import { flawsOf, noBrowser, skipsBrowser, startBrowser, visit } from './browser.ts';

// A manager that serves the web UI over TLS, and two more machines.
export const url = 'https://node1:8443';
export let lab: Lab;
export let manager: Machine;
export let second: Machine;
export let third: Machine;
export let browser: Browser;
export let page: Page;
let errors: readonly string[] = [];
const flaws: string[] = [];

export const input = `
services:
  web:
    image: busybox
    network_mode: none
    command: [sh, -c, "echo hello; exec sleep 600"]
    environment: {VERSION: "\${VERSION:-1}"}
    healthcheck: {test: [CMD, test, "\${VERSION:-1}", "=", "1", -o, -e, /tmp/ready], interval: 300ms, start_period: 10m, start_interval: 300ms}
    stop_grace_period: 0s
    deploy: {replicas: 3, update_config: {order: stop-first}, resources: {reservations: {cpus: "0.25", memory: 64M}}}
`;

export function useMachines(): void {
  beforeEach(({ skip }) => skip(skipsBrowser, noBrowser));
  beforeAll(async () => {
    if (skipsBrowser) return;
    await needDebian('openssl=openssl', 'curl=curl', 'rsync=rsync', 'restic=restic');
    lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
    [manager, second, third] = lab.machines as [Machine, Machine, Machine];
    const [certificateFile, keyFile, clientSecretFile, configFile] = [
      'ui.crt',
      'ui.key',
      'client',
      'config.json',
    ].map((name) => join(manager.dir, name)) as [string, string, string, string];
    const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node1'.split(
      ' ',
    );
    execFileSync('openssl', [...request, '-out', certificateFile, '-keyout', keyFile], {
      stdio: 'ignore',
    });
    writeFileSync(clientSecretFile, 'open sesame\n');
    const oidc = {
      issuer: 'http://127.0.0.1:9000',
      clientId: 'flotilla',
      clientSecretFile,
      groups: { ops: 'change', support: 'read', shop: { role: 'deployer', projects: ['shop'] } },
    };
    const config = JSON.parse(readFileSync(configFile, 'utf8'));
    writeFileSync(
      configFile,
      JSON.stringify({ ...config, ui: { url, certificateFile, keyFile, oidc } }),
    );
    manager.start([
      process.execPath,
      join(import.meta.dirname, 'provider.ts'),
      '9000',
      `${url}/auth/oidc/callback`,
    ]);
    browser = await startBrowser(manager);
    const printed = await manager.run(['ui', '--no-open']);
    ({ page, errors } = await visit(browser, /https:\S+/.exec(printed.stderr)?.[0] ?? printed.stderr));
  }, 400_000);
  afterAll(async () => {
    await browser?.close();
    await lab?.close();
  });
  afterEach(() => expect([...errors, ...flaws.splice(0)]).toEqual([]));
}

export const look = async (name: string, shown = page) =>
  void flaws.push(...(await flawsOf(shown, name)));
