import { hideSecrets, isSecretName } from '../../base/hide-secrets.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { shellWord } from '../../base/shell-word.ts';
import { builtInVariables } from '../../model/generated-keys.ts';
import type { Service } from '../../model/project.ts';
import { secretCharsMin, type Variables } from '../../model/revisions/variables.ts';

export type BuildVariables = {
  readonly args: Readonly<Record<string, string>>;
  /** In base64. */
  readonly secrets: Readonly<Record<string, string>>;
  /** The variables that don't reach the argument of their name, because an image shows its arguments. */
  readonly withheld: readonly string[];
};

/** What `x-variables` gives a build. None of it is part of `build`, so a changed variable needs no new build. */
export function buildVariablesOf(
  { build, environment = {} }: Service,
  stored: Variables = {},
): BuildVariables {
  const wanted = builtInVariables(build);
  if (wanted === null) return { args: {}, secrets: {}, withheld: [] };
  const all = Object.keys(environment)
    .sort()
    .flatMap((name) => {
      const value = environment[name];
      return value != null && /^(?!(?:PATH|HOME)$)[A-Za-z_]\w*$/.test(name)
        ? [[name, value] as const]
        : [];
    });
  const script = all.map(([name, value]) => `export ${name}=${shellWord(value)}\n`).join('');
  const secrets = { variables: Buffer.from(script).toString('base64') };
  const digest = { VARIABLES_DIGEST: sha256Hex(script) };
  if (wanted === 'all') return { args: digest, secrets, withheld: [] };
  const hidden = Object.values(stored).filter(
    (one) => one.isSecret === true && one.value.length >= secretCharsMin,
  );
  const isPublic = (name: string, value: string): boolean =>
    stored[name]?.isPublic === true && stored[name].value === value;
  const isSecret = ([name, value]: readonly [string, string]): boolean =>
    stored[name]?.isSecret === true ||
    (!isPublic(name, value) && (isSecretName(name) || hideSecrets(value) !== value)) ||
    hidden.some((one) => value.includes(one.value));
  const named = all.filter(([name]) => wanted.includes(name) && build?.args?.[name] === undefined);
  return {
    args: { ...digest, ...Object.fromEntries(named.filter((one) => !isSecret(one))) },
    secrets,
    withheld: named.filter(isSecret).map(([name]) => name),
  };
}
