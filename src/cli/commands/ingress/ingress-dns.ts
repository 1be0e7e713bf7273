import {
  type DnsName,
  type DnsPlan,
  forgetDnsName,
  keepDnsName,
  listDnsNames,
} from '../../../api/dns-records.ts';
import {
  recordProviders,
  recordTtlSeconds,
  recordTypeOf,
} from '../../../model/dns-records/kept-name.ts';
import { formatFlag, text, textList, usage, wordOf } from '../../compose/options.ts';
import { type CliContext, ExitWith } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { defineGroup } from '../../define-group.ts';
import { collectText } from '../../filters.ts';
import { readTextInput } from '../../open-input.ts';
import { listText } from '../../print/rows.ts';
import { confirm } from '../../prompt.ts';

type Step = DnsPlan['steps'][number];

const keep = defineCommand('ingress dns keep', runKeep, (command) =>
  command
    .description(
      'Keep the A and AAAA records of a name on the nodes that serve. A change keeps the other settings',
    )
    .argument('<name>')
    .option('--provider <provider>', recordProviders.join(' or '))
    .option('--credentials <file>', 'A file with lines of NAME=value; - reads standard input')
    .option('--address <node=ip>', 'A public address of a node; can be repeated', collectText)
    .option('--without <node>', 'Remove the addresses of this node; can be repeated', collectText)
    .option('--dry-run', 'Only show the plan')
    .option('-y, --yes', 'Do not ask for confirmation'),
);

const ls = defineCommand('ingress dns ls', runLs, (command) =>
  command.description('List the kept names and their addresses').option(...formatFlag),
);

const rm = defineCommand('ingress dns rm', runRm, (command) =>
  command.description('Stop keeping a name. Its records stay as they are').argument('<name>'),
);

export const ingressDnsCommand: Definition = defineGroup({
  name: 'ingress dns',
  about: 'Keep DNS records on the nodes that serve',
  commands: { keep: async () => keep, ls: async () => ls, rm: async () => rm },
  aliases: { list: 'ls', remove: 'rm' },
});

async function runKeep({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const file = text(options['credentials']);
  const body = {
    provider: wordOf('--provider', options['provider'], recordProviders),
    addresses: textList(options['address']).map(addressOf),
    without: textList(options['without']),
    credentials:
      file === null
        ? undefined
        : await readTextInput(file, context, { what: 'credentials', maxBytes: 8_192 }),
  };
  const client = await context.daemon();
  const plan = await client.call(keepDnsName, { name, body: { ...body, dryRun: true } });
  await context.out.write(planText(plan));
  for (const one of plan.warnings) await context.err.write(`warning: ${one}\n`);
  if (options['dryRun'] === true) return;
  if (options['yes'] !== true && plan.steps.some(isChange)) {
    if (!context.stdin.isTTY) throw usage('there is no terminal to confirm this plan; add --yes');
    if (!(await confirm(context, 'Change the records? [y/N] '))) throw new ExitWith(1);
  }
  const done = await client.call(keepDnsName, { name, body });
  if (planText(done) !== planText(plan))
    await context.out.write(
      `Something has changed since the plan. This was done instead:\n${planText(done)}`,
    );
  await context.out.write(`The leader keeps the records of ${done.name}.\n`);
}

function addressOf(given: string): { readonly node: string; readonly ip: string } {
  const [, node, ip] = /^([^=]+)=(.+)$/.exec(given) ?? [];
  if (node === undefined || ip === undefined)
    throw usage(`--address takes a node and its address, such as node1=203.0.113.7, not "${given}"`);
  return { node, ip };
}

function isChange({ action, ttlSeconds }: Step): boolean {
  return (
    action === 'add' || action === 'remove' || (action === 'keep' && ttlSeconds !== recordTtlSeconds)
  );
}

function planText({ steps }: DnsPlan): string {
  const columns = { Type: 'TYPE', Address: 'ADDRESS', Node: 'NODE', Plan: 'PLAN' };
  const rows = steps.map((one) => ({
    Type: recordTypeOf(one.ip),
    Address: one.ip,
    Node: one.node ?? '-',
    Plan: stepText(one),
  }));
  return listText({ format: 'table' }, { columns, rows });
}

function stepText({ action, node, isServing, ttlSeconds }: Step): string {
  const ttl =
    ttlSeconds === recordTtlSeconds
      ? ''
      : `, with a TTL of ${recordTtlSeconds} s instead of ${ttlSeconds} s`;
  const texts = {
    add: 'add',
    keep: isServing ? `keep${ttl}` : `keep until another address serves${ttl}`,
    remove: node === null ? 'remove' : 'remove until it serves',
    omit: 'add once it serves',
    ignore: 'leave as it is, because it belongs to no node',
  };
  return texts[action];
}

async function runLs({ options }: Parsed, context: CliContext): Promise<void> {
  const names = await (await context.daemon()).call(listDnsNames, {});
  const columns = {
    Name: 'NAME',
    Provider: 'PROVIDER',
    Address: 'ADDRESS',
    Node: 'NODE',
    State: 'STATE',
  };
  const rows = names.flatMap(({ name, provider, addresses, otherAddresses }) =>
    [
      ...addresses.map((one) => ({ Address: one.ip, Node: one.node ?? '-', State: stateText(one) })),
      ...otherAddresses.map((ip) => ({ Address: ip, Node: '-', State: 'in DNS, belongs to no node' })),
    ].map((row) => ({ Name: name, Provider: provider, ...row })),
  );
  await context.out.write(listText(options, { columns, rows }));
  for (const { name, failure } of names)
    if (failure !== null)
      await context.err.write(`warning: the records of ${name} can't be kept: ${failure}\n`);
}

function stateText({ isListed, isServing }: DnsName['addresses'][number]): string {
  if (isListed) return isServing ? 'in DNS' : 'in DNS, does not serve';
  return isServing ? 'added once it is steady' : 'removed, does not serve';
}

async function runRm({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  const { listed } = await (await context.daemon()).call(forgetDnsName, { name });
  await context.out.write(
    `${name} is no longer kept. Its addresses stay: ${listed.join(', ') || 'none'}\n`,
  );
}
