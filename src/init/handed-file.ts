import { shellWord } from '../base/shell-word.ts';
import { textMapIn } from '../base/record.ts';
import { keepDataKey } from '../model/generated-keys.ts';
import { withAdditions, writtenServices } from '../spec/print/add-to-file.ts';
import { commandOf } from './command.ts';
import type { Generated } from './generate.ts';
import { readRunningFile, withoutInputs } from './running-file.ts';

// `init` hands the generated file that an application runs from to its user.

/** That file as the result of the generator. A file of 0.5.0 gets the key that its name has stood for. */
export function asGenerated(running: string, name: string): Generated {
  const text = withoutInputs(running);
  return {
    title: `the generated file that ${name} runs from`,
    compose: withAdditions(text, [`services: {web: {${keepDataKey}: true}}`]) ?? text,
    dockerfile: null,
    context: '.',
    start: '',
    workDir: null,
    port: readRunningFile(running).port,
    notes: ['Added databases, directories and domains stay in the override file on the server.'],
    warnings: [],
  };
}

/** Names the variables, mounts and commands that only the running file has. */
export function lossWarnings(running: string, next: string, name: string): string[] {
  const partsOf = (text: string): Set<string> =>
    new Set(
      writtenServices(text).flatMap((one) => [
        ...Object.keys(textMapIn(one, 'environment')),
        ...[one['volumes'] ?? []].flat().map((mount) => `the mount ${JSON.stringify(mount)}`),
        ...('command' in one ? [`the command ${JSON.stringify(one['command'])}`] : []),
      ]),
    );
  const lost = [...partsOf(running).difference(partsOf(next))].join(', ');
  return lost === ''
    ? []
    : [`with this file, ${name} would lose ${lost}; without options, init writes the file that runs`];
}

/** Whether a compose file is from the generator, and has the value of an option. */
export function hasOptionValue(compose: string, value: string | number): boolean {
  const forms =
    typeof value === 'number'
      ? [`expose: ["${value}"]`]
      : [commandOf(value), commandOf(value, 'sh'), ` ${value}\n`, `bash -c ${shellWord(value)}`];
  return (
    compose.includes(`${keepDataKey}:`) &&
    forms.some((one) => compose.replaceAll('$$', '$').includes(one))
  );
}
