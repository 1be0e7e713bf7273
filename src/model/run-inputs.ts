import { flag, mapOf, object, optional, type Shape, text } from '../base/shape.ts';

/** What `flotilla deploy` gives to one run only. `variables` are for its compose files, and stay with its revision. */
export type RunInputs = {
  readonly variables?: Readonly<Record<string, string>> | undefined;
  readonly pull?: boolean | undefined;
  readonly noCache?: boolean | undefined;
};

export const runInputs: Shape<RunInputs> = object({
  variables: optional(mapOf(text)),
  pull: optional(flag),
  noCache: optional(flag),
});

const variablesCharsMax = 16_000;

/** Whether a variable steers how a project is loaded, instead of being meant for its services. */
export function isLoaderVariable(name: string): boolean {
  return /^(?:COMPOSE|FLOTILLA)_|^(?:HOME|PWD|DOCKER_DEFAULT_PLATFORM)$/.test(name);
}

/** Says what is wrong with the inputs; null if nothing is. */
export function runInputsProblem({ variables = {} }: RunInputs): string | null {
  for (const [name, value] of Object.entries(variables)) {
    if (!/^[A-Za-z_]\w*$/.test(name) || value.includes('\0'))
      return '--var takes KEY=VALUE, such as TAG=v2';
    if (isLoaderVariable(name)) return `--var can't set ${name}, which steers the run itself`;
  }
  return JSON.stringify(variables).length > variablesCharsMax
    ? `--var takes at most ${variablesCharsMax} characters in all; store larger values with flotilla env set`
    : null;
}

/** Says what is wrong with the paths of `--include`; null if nothing is. */
export function includedProblem(paths: readonly string[]): string | null {
  if (paths.length > 100) return '--include can name at most 100 paths';
  const isInside = (path: string): boolean =>
    /^[^\0\\]{1,1024}$/.test(path) &&
    path.split('/').every((part) => !['', '.', '..', '.git'].includes(part));
  const wrong = paths.find((one) => !isInside(one));
  return wrong === undefined
    ? null
    : `--include takes a path inside the project, such as dist, not ${JSON.stringify(wrong || '.')}`;
}
