import type { Command } from 'commander';
import { AppError } from '../../base/app-error.ts';
import type { CliContext } from '../context.ts';
import { declareIgnored, declareRefused, declareRefusedCommand } from '../refuse-flags.ts';
import type { ComposeFlags } from './flags.ts';

const builtIn = 'the conversion is built in: change its output with kustomize';

/** Declares `compose bridge` and its commands. */
export function addBridge(program: Command, flags: () => ComposeFlags, context: CliContext): void {
  const bridge = program
    .command('bridge')
    .description('Convert compose files into another model')
    .addHelpText('after', '\nExample: flotilla compose bridge convert -o manifests')
    .allowExcessArguments()
    .action(() => {
      if (bridge.args.length === 0) return bridge.outputHelp();
      throw new AppError({
        code: 'CLI_UNKNOWN_COMMAND',
        message: `flotilla compose bridge has no command \`${bridge.args[0]}\``,
        hint: 'did you mean `flotilla compose bridge convert`?',
      });
    });
  const convert = bridge
    .command('convert')
    .description('Convert compose files to Kubernetes manifests')
    .allowExcessArguments(false)
    .option('-o, --output <dir>', 'The output directory for the Kubernetes resources', 'out')
    .option('--dry-run', 'Execute command in dry run mode')
    .action(async ({ output }: { readonly output: string }) => {
      const dryRun = flags().dryRun === true || bridge.opts()['dryRun'] === true;
      await (await import('./bridge.ts')).convert(context, { ...flags(), dryRun }, output);
    });
  declareRefused(convert, { 'templates <dir>': builtIn, '-t, --transformation <image>': builtIn });
  declareIgnored(convert, {
    '-y, --yes': 'nothing is asked: only the files of an earlier run are replaced',
  });
  declareRefusedCommand(bridge, 'transformations', builtIn);
}
