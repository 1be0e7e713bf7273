import type { Step } from '../steps.ts';
import { differencesOf } from './differences.ts';
import { kindOf, type Failure } from './judge.ts';
import type { Outcome } from './reference.ts';
import type { Turn } from './turn.ts';
import { checkoutOf, filesOf } from './workspace.ts';

/** The findings of one step, with the steps that lead to it. */
export function failureText(failures: readonly Failure[]): string {
  const [{ turn, former }] = failures;
  const errorsOf = (name: string, { code, stderr }: Outcome): string[] =>
    code === 0 && stderr === ''
      ? []
      : [
          `    ${name} exits with ${code}:`,
          ...(stderr.match(/.+/g) ?? []).slice(-10).map((line) => `      ${line}`),
        ];
  return [
    `  STEPS='${stepsUpTo(turn).join('; ')}'`,
    ...failures.map(
      (one) => `    ${kindOf(one)}${one.service === '' ? '' : ` of ${one.service}`}: ${one.text}`,
    ),
    ...former.flatMap(partingOf),
    ...errorsOf('Docker', turn.docker),
    ...errorsOf('Flotilla', turn.ours),
  ].join('\n');
}

/** Where the engines have differed at an earlier step. That often explains a finding. */
function partingOf(turn: Turn): string[] {
  const aspects = differencesOf(turn).map(({ aspect, service }) => `${aspect} ${service}`.trim());
  return aspects.length === 0 ? [] : [`    earlier, "${turn.step}" differed in ${aspects.join(', ')}`];
}

export function stepsUpTo({ earlier, step }: Turn): Step[] {
  return [...earlier, step];
}

/** Each command with its result on both engines, and the last compose file. */
export function transcriptOf(turns: readonly Turn[]): string {
  const linesOf = (name: string, { code, stderr, after, answer }: Outcome): string[] => [
    `  ${name} exits with ${code}${answer === undefined ? '' : `, and prints: ${answer}`}`,
    ...(stderr.match(/.+/g) ?? []).map((line) => `    | ${line}`),
    ...after.containers.map(
      ({ name: own, id, state, variables, files, data }) =>
        `    ${own} ${id.slice(0, 4)} ${state} ${JSON.stringify({ ...variables, ...files, ...data })}`,
    ),
  ];
  const steps = turns.flatMap(({ step, docker, ours }) => [
    `$ ${step}`,
    ...linesOf('Docker', docker),
    ...linesOf('Flotilla', ours),
  ]);
  return [
    ...steps,
    ...turns.slice(-1).map(({ workspace }) => filesOf(checkoutOf(workspace))['compose.yaml']),
  ].join('\n');
}

/** Flotilla's warnings at the steps for which Docker prints none. One without a code goes by its first words. */
export function warningsOf(turns: readonly Turn[]): { readonly code: string; readonly line: string }[] {
  return turns
    .filter(
      ({ docker }) => docker.code === 0 && !/warn|Ignoring|could not be accessed/i.test(docker.stderr),
    )
    .flatMap(({ ours }) => ours.stderr.match(/^WARN.*/gm) ?? [])
    .map((line) => ({ code: /^WARN ([A-Z_]+):/.exec(line)?.[1] ?? line.split(' ', 4).join(' '), line }));
}
