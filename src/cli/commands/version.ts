import { version } from '../../api/system.ts';
import { programVersion } from '../../base/version.ts';
import type { ValueOf } from '../../base/shape.ts';
import { hostPlatform } from '../../deploy/build/host-platform.ts';
import { dockerRelease } from '../as-docker.ts';
import { text } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { formatPrinter } from '../print/go-template.ts';

export const versionCommand: Definition = defineCommand('version', runVersion, (command) =>
  command
    .description('Show version information')
    .option('--short', 'Show only the version of the client')
    .option('-f, --format <format>', "pretty, json or 'TEMPLATE', a Go template", 'pretty'),
);

async function runVersion({ options }: Parsed, context: CliContext): Promise<void> {
  const format = text(options['format']) ?? 'pretty';
  const print = format === 'pretty' ? null : formatPrinter(format);
  const isDocker = context.isCalledDocker === true;
  if (options['short'] === true)
    return context.out.write(`${isDocker ? dockerRelease.engine : programVersion}\n`);
  // A script that asks for the version of the daemon needs one that runs.
  const isNeeded = isDocker || format.includes('.Server');
  const client = await (isNeeded ? context.daemon() : context.daemonIfRunning());
  const daemon = client === null ? null : await client.call(version, {});
  const own = {
    Version: programVersion,
    NodeVersion: process.version,
    Os: process.platform,
    Arch: hostPlatform.architecture,
  };
  const Client = withDockerNames(own, isDocker);
  const Server = daemon === null ? null : withDockerNames(daemon, isDocker);
  if (print !== null) return context.out.write(`${print({ Client, Server })}\n`);
  if (isDocker && Server !== null)
    return context.out.write(`${sectionOf('Client', Client)}\n${sectionOf('Server', Server)}`);
  context.out.write(
    `Flotilla version ${programVersion} (Node.js ${process.version})\nDaemon: ${
      daemon === null
        ? 'not running'
        : Object.entries(daemon)
            .map(([name, value]) => `${name} ${value}`)
            .join(', ')
    }\n`,
  );
}

type Version = ValueOf<typeof version.response.shape>;

/** Templates use the names of Go's fields, and JSON has others. */
function withDockerNames(own: Version, isDocker: boolean) {
  return {
    ...own,
    Platform: { Name: `Flotilla ${own.Version}` },
    Version: isDocker ? dockerRelease.engine : own.Version,
    APIVersion: dockerRelease.api,
    ApiVersion: dockerRelease.api,
    MinAPIVersion: dockerRelease.apiMin,
    GitCommit: 'Flotilla',
  };
}

function sectionOf(title: string, facts: ReturnType<typeof withDockerNames>): string {
  const { Platform, Version, APIVersion, Os, Arch } = facts;
  return (
    `${title}: ${Platform.Name}\n Version:      ${Version}\n` +
    ` API version:  ${APIVersion}\n OS/Arch:      ${Os}/${Arch}\n`
  );
}
