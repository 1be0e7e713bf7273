import { type RunInputs, runInputsProblem } from '../../../model/run-inputs.ts';
import { textList, usage } from '../../compose/options.ts';
import { type CliContext, exportedValue } from '../../context.ts';
import type { Parsed } from '../../define-command.ts';

/** Reads `--var`, `--pull` and `--no-cache`; undefined without any, so that an older daemon takes the call. */
export function runInputsOf({ options }: Parsed, { env }: CliContext): RunInputs | undefined {
  const pairs = textList(options['var']).map((pair) => {
    const [name = '', ...rest] = pair.split('=');
    const value = rest.length === 0 ? exportedValue(env, name) : rest.join('=');
    if (value === undefined) throw usage('--var takes KEY=VALUE, or a KEY that your shell exports');
    return [name, value] as const;
  });
  const inputs = {
    ...(pairs.length > 0 && { variables: Object.fromEntries(pairs) }),
    ...(options['pull'] === true && { pull: true }),
    ...(options['cache'] === false && { noCache: true }),
  };
  const problem = runInputsProblem(inputs);
  if (problem !== null) throw usage(problem);
  return Object.keys(inputs).length === 0 ? undefined : inputs;
}
