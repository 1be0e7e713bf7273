import { type Command, Option } from 'commander';
import {
  allowVulnerability,
  disallowVulnerability,
  listImagePolicies,
  removeImagePolicy,
  setImagePolicy,
} from '../../../api/image-policies.ts';
import { type ImagePolicy, parsePattern } from '../../../model/supply-chain/image-policy.ts';
import { refreshMsOf } from '../../../model/services/pull-policy.ts';
import { severities } from '../../../model/supply-chain/vulnerability.ts';
import { text, usage } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { defineGroup } from '../../define-group.ts';
import { dateText } from '../../print/scan-report.ts';
import { signerText } from '../../print/signer-text.ts';
import { formatTable } from '../../print/table.ts';
import { declareSigners, signersOf } from '../../signer-flags.ts';
import { type Settings, withKeptSettings } from '../../../model/kept-settings.ts';
import { resetFlag, resetsOf } from '../../reset-flag.ts';

export const imagePolicyCommand: Definition = defineGroup({
  name: 'image policy',
  about: 'Decide which images may be deployed',
  commands: {
    set: async () => setCommand,
    ls: async () => listCommand,
    rm: async () => removeCommand,
    allow: async () => allowCommand,
    disallow: async () => disallowCommand,
  },
  aliases: { list: 'ls', remove: 'rm' },
});

const thresholds = ['none', ...severities] as const;

const scanSettings: Settings = { 'only-fixed': 'isOnlyFixed' };
const exceptionSettings: Settings = { reason: 'reason' };

const setCommand = defineCommand('image policy set', set, (command) =>
  resetFlag(declareSigners(command), scanSettings)
    .description(
      "Demand signatures or a scan for the images of some repositories. The pattern is one repository, PREFIX*, or '*'",
    )
    .argument('<pattern>')
    .option('--unsigned', 'Demand no signature, even if a wider pattern does')
    .addOption(
      new Option(
        '--fail-on <severity>',
        'Refuse images with a vulnerability of at least this severity',
      ).choices(thresholds),
    )
    .option('--only-fixed', 'With --fail-on: only count vulnerabilities that have a fix'),
);

const listCommand = defineCommand('image policy ls', list, (command) =>
  command
    .description('List the policies and their exceptions')
    .addOption(
      new Option('--format <format>', 'The output format').choices(['table', 'json']).default('table'),
    ),
);

const removeCommand = defineCommand(
  'image policy rm',
  async ({ args }, context) => {
    for (const pattern of args) {
      await (await context.daemon()).call(removeImagePolicy, { pattern });
      await context.out.write(`${pattern}\n`);
    }
  },
  (command) => command.description('Remove policies').argument('<patterns...>'),
);

const declareException = (command: Command): Command =>
  command
    .argument('<vulnerability>')
    .option('--repository <pattern>', 'Only in these repositories', '*');

const allowCommand = defineCommand('image policy allow', allow, (command) =>
  resetFlag(declareException(command), exceptionSettings)
    .description('Let images with a vulnerability be deployed for some time')
    .option('--expires <when>', 'Required: a duration such as 30d or 12h, or a date such as 2027-03-01')
    .option('--reason <text>', 'Why it is acceptable'),
);

const disallowCommand = defineCommand(
  'image policy disallow',
  async ({ args: [id = ''], options }, context) => {
    await (
      await context.daemon()
    ).call(disallowVulnerability, { id, pattern: String(options['repository']) });
    await context.out.write(`${id}\n`);
  },
  (command) => declareException(command).description('Remove an exception for a vulnerability'),
);

async function set({ args: [pattern = ''], options }: Parsed, context: CliContext): Promise<void> {
  const signers = await signersOf(options, context);
  const isUnsigned = options['unsigned'] === true;
  const failOn = thresholds.find((one) => one === options['failOn']);
  const isOnlyFixed = options['onlyFixed'] === true;
  const reset = resetsOf(options, scanSettings);
  if (isUnsigned && signers.length > 0)
    throw usage('--unsigned contradicts --key and --certificate-identity');
  if (isOnlyFixed && failOn === undefined) throw usage('--only-fixed needs --fail-on');
  if (options['reset'] !== undefined && failOn === undefined) throw usage('--reset needs --fail-on');
  const hasSigners = isUnsigned || signers.length > 0;
  if (!hasSigners && failOn === undefined)
    throw usage('a policy needs --key, --certificate-identity, --unsigned or --fail-on');
  const client = await context.daemon();
  const scanOf = async (given: Scan): Promise<Scan> => {
    const { policies } = await client.call(listImagePolicies, {});
    const present = policies.find((one) => isPattern(pattern, one))?.scan;
    return {
      isOnlyFixed,
      ...withKeptSettings({ settings: scanSettings, present, given, update: true, reset }),
    };
  };
  const body = {
    pattern,
    ...(hasSigners ? { signers } : {}),
    ...(failOn === undefined
      ? {}
      : { scan: await scanOf({ failOn, ...(isOnlyFixed && { isOnlyFixed }) }) }),
  };
  await context.out.write(policyTable([await client.call(setImagePolicy, { body })]));
}

type Scan = NonNullable<ImagePolicy['scan']>;

function isPattern(given: string, stored: { readonly pattern: string }): boolean {
  const parsed = parsePattern(given);
  return parsed.ok && parsed.value === stored.pattern;
}

async function list({ options }: Parsed, context: CliContext): Promise<void> {
  const all = await (await context.daemon()).call(listImagePolicies, {});
  if (options['format'] === 'json') return context.out.write(`${JSON.stringify(all)}\n`);
  const exceptions = all.exceptions.map(({ id, pattern, untilMs, reason }) => [
    id,
    pattern,
    `${dateText(untilMs)}${untilMs <= context.nowMs() ? ' (expired)' : ''}`,
    reason,
  ]);
  await context.out.write(policyTable(all.policies));
  if (exceptions.length > 0)
    await context.out.write(
      `\n${formatTable(['EXCEPTION', 'PATTERN', 'EXPIRES', 'REASON'], exceptions)}`,
    );
}

async function allow({ args: [id = ''], options }: Parsed, context: CliContext): Promise<void> {
  const given = {
    id,
    pattern: String(options['repository']),
    untilMs: expiryOf(text(options['expires']) ?? '', context.nowMs()),
    reason: text(options['reason']) ?? undefined,
  };
  const client = await context.daemon();
  const { exceptions } = await client.call(listImagePolicies, {});
  const present = exceptions.find(
    (one) => one.id.toLowerCase() === id.toLowerCase() && isPattern(given.pattern, one),
  );
  const { reason = '' } = withKeptSettings({
    settings: exceptionSettings,
    present,
    given,
    update: true,
    reset: resetsOf(options, exceptionSettings),
  });
  const { pattern, untilMs } = await client.call(allowVulnerability, { body: { ...given, reason } });
  await context.out.write(`${id} is allowed in ${pattern} until ${dateText(untilMs)}\n`);
}

function expiryOf(given: string, nowMs: number): number {
  const durationMs = refreshMsOf(`every_${given}`);
  if (durationMs !== null) return nowMs + durationMs;
  const timeMs = /^\d{4}-\d\d-\d\d(?:T|$)/.test(given) ? Date.parse(given) : Number.NaN;
  if (Number.isFinite(timeMs)) return timeMs;
  throw usage(`--expires takes a duration such as 30d or a date such as 2027-03-01, not "${given}"`);
}

function policyTable(policies: readonly ImagePolicy[]): string {
  return formatTable(
    ['PATTERN', 'SIGNED BY', 'FAIL ON'],
    policies.map(({ pattern, signers, scan }) => [
      pattern,
      signers === undefined ? '-' : signers.map(signerText).join(', ') || 'not needed',
      scan === undefined ? '-' : `${scan.failOn}${scan.isOnlyFixed === true ? ', if fixed' : ''}`,
    ]),
  );
}
