import { programVersion } from '../../base/version.ts';
import { dockerRelease } from '../as-docker.ts';
import type { CliContext } from '../context.ts';
import { wordOf } from './options.ts';

export async function version(
  context: CliContext,
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const format = wordOf('--format', options['format'], ['pretty', 'json']);
  const isDocker = context.isCalledDocker === true;
  const number = isDocker ? dockerRelease.compose : programVersion;
  const marked = isDocker ? `v${number}-flotilla` : number;
  if (options['short'] === true) return context.out.write(`${number}\n`);
  if (format === 'json') return context.out.write(`${JSON.stringify({ version: marked })}\n`);
  return context.out.write(`${isDocker ? 'Docker' : 'Flotilla'} Compose version ${marked}\n`);
}
