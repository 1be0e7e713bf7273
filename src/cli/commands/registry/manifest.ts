import { inspectRemoteImage } from '../../../api/image-transfers.ts';
import { platformName } from '../../../base/platform.ts';
import { isRecord, parseJson } from '../../../base/record.ts';
import { declareBuilderFlags } from '../../build/other-flags.ts';
import { text } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { defineGroup } from '../../define-group.ts';
import { formatPrinter } from '../../print/go-template.ts';
import { plainText } from '../../print/plain-text.ts';
import { declareRefused } from '../../refuse-flags.ts';
import { loginsForPull } from '../../registry-logins.ts';

const summary = 'Show the manifest of an image in its registry, without pulling it';
const noLists =
  'lists of images for several platforms are not created: push each under a tag of its own';

export const manifestCommand: Definition = defineGroup({
  name: 'manifest',
  about: 'Read manifests in registries',
  commands: { inspect: async () => manifestInspect },
  notYet: { annotate: noLists, create: noLists, push: noLists, rm: noLists },
});

export const imagetoolsCommand: Definition = defineGroup({
  name: 'buildx imagetools',
  about: 'Read manifests in registries',
  declare: declareBuilderFlags,
  commands: { inspect: async () => imagetoolsInspect },
  notYet: { create: noLists },
});

const manifestInspect = defineCommand(
  'manifest inspect',
  async ({ args: [name = ''] }, context) => {
    const { manifest } = await remote(name, context);
    await context.out.write(`${JSON.stringify(parseJson(manifest), null, '\t')}\n`);
  },
  (command) =>
    declareRefused(command, {
      insecure:
        'the daemon decides which registries need no TLS: add it to `registries.insecure` in its settings',
      '-v, --verbose':
        'only the manifest is shown: flotilla buildx imagetools inspect shows its digest and platforms',
    })
      .description(summary)
      .argument('<image>'),
);

const imagetoolsInspect = defineCommand('buildx imagetools inspect', runImagetools, (command) =>
  declareBuilderFlags(command)
    .description(summary)
    .argument('<image>')
    .option('--format <format>', 'A Go template with .Name and .Manifest')
    .option('--raw', 'Print the manifest as the registry has it'),
);

async function runImagetools(
  { args: [name = ''], options }: Parsed,
  context: CliContext,
): Promise<void> {
  const format = text(options['format']);
  const print = format === null ? null : formatPrinter(format);
  const { manifest, mediaType, digest, sizeBytes: size, platforms } = await remote(name, context);
  if (options['raw'] === true) return await context.out.write(manifest);
  const document = parseJson(manifest);
  // Templates use both the names of Go's fields and those of the JSON.
  const Manifest = {
    ...(isRecord(document) ? document : {}),
    mediaType,
    digest,
    size,
    MediaType: mediaType,
    Digest: digest,
    Size: size,
  };
  const lines = [
    `Name:      ${name}`,
    `MediaType: ${mediaType}`,
    `Digest:    ${digest}`,
    ...platforms.map((one) => `Platform:  ${platformName(one)}`),
  ];
  await context.out.write(plainText(`${print?.({ Name: name, Manifest }) ?? lines.join('\n')}\n`));
}

async function remote(name: string, context: CliContext) {
  const [login] = await loginsForPull([name], context.env);
  return await (await context.daemon()).call(inspectRemoteImage, { body: { name, login } });
}
