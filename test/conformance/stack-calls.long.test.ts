import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { readStackLines } from './load-sets.ts';
import { casesRoot, hasSets } from './set.ts';
import { stackDifferences } from './stack-calls.ts';

const folder = join(casesRoot(), 'stacks-expected/stack-calls');
const files = hasSets('stacks', 'stacks-expected/stack-calls') ? readdirSync(folder) : [];
const deployed = files
  .flatMap((name) => readStackLines(join(folder, name)))
  .filter((one) => one['rc'] === 0);

/** By directory: the differences that are meant. */
const meant: Readonly<Record<string, RegExp>> = {
  // Docker takes the value of a variable that the file sets to nothing from the shell.
  'pihole-cloudflared-DoH': /^\w+\.environment: .*"TZ=UTC".* ≠ .*"TZ="/,
  wireguard: /^\w+\.environment: .*"TZ=UTC".* ≠ .*"TZ="/,
  // Swarm ignores network_mode, links, external_links and ipc. We apply them, or say that we can't.
  'network-test': /^stk_(mydb\.names|default):/,
  'stefanprodan+dockprom': /^stk_(\w+\.names: .* ≠ \[\]|default: missing)$/,
  TestNetworkModes: /^stk_mydb\.names:/,
  TestNoDepsNetworkMode: /^stk_app\.names:/,
  TestNetworkLinks: /^stk_default\.labels:/,
  TestNetworkAliases: /^stk_container2\.names: .* ≠ .*"stk_default container"/,
  TestIPC: /^refused: .*(ipc|external-name)/,
  docs: /^(refused: .*external_links|stk_gitlab\.names:)/,
};

test.skipIf(deployed.length === 0)(
  'stacks get the services and networks that Docker gives them',
  async () => {
    const found = [];
    for (const one of deployed)
      for (const difference of await stackDifferences(one, join(casesRoot(), 'stacks')))
        if (meant[basename(one['dir'])]?.test(difference) !== true)
          found.push(`${one.id}: ${difference}`);
    expect(found).toEqual([]);
  },
  120_000,
);
