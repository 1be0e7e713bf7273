import { firstOf } from '../../base/units.ts';
import type { CommitJob } from '../../model/git.ts';
import { isLoaderVariable } from '../../model/run-inputs.ts';
import type { LoadedProject } from '../load-project.ts';
import { variableHint } from '../variable-hint.ts';

export type GivenInputs = Pick<
  CommitJob,
  'projectName' | 'variables' | 'testVariables' | 'formerVariables' | 'included' | 'inputs' | 'isUpload'
>;

/** Names what a run was given, or what the running version had, and what now reaches no service. */
export function droppedInputs(job: GivenInputs, loaded: LoadedProject): string[] {
  const { found, environment } = loaded;
  const { projectName, variables, testVariables, formerVariables = {}, included = [] } = job;
  const given = Object.keys(job.inputs?.variables ?? {});
  const unused = Object.keys(variables).filter(
    (name) =>
      !found.used.has(name) &&
      !isLoaderVariable(name) &&
      variables[name]?.isGenerated !== true &&
      testVariables[name]?.isInherited !== true,
  );
  const lost = Object.keys(formerVariables).filter(
    (name) =>
      found.used.has(name) &&
      !found.given.has(name) &&
      !isLoaderVariable(name) &&
      environment[name] !== formerVariables[name],
  );
  const warning = (names: readonly string[], text: (list: string) => string): string[] =>
    names.length === 0 ? [] : [text(firstOf(names, 20))];
  return [
    ...warning(
      unused,
      (list) =>
        `no service gets these stored variables: ${list}. To give a service all stored variables, add ` +
        '`env_file: .env` to it in the compose file or the override file. ' +
        `To remove one: flotilla env rm ${projectName} KEY`,
    ),
    ...warning(
      given.filter((name) => !found.used.has(name)),
      (list) => `--var has no effect for ${list}, which no compose file uses`,
    ),
    ...warning(
      lost,
      (list) =>
        `the running version was deployed with its own value for ${list}, and this one gets another. ` +
        variableHint(lost, loaded),
    ),
    ...warning(
      job.isUpload === true ? [] : included,
      (list) => `a push lacks the ignored files in ${list}, which --include has sent`,
    ),
  ];
}
