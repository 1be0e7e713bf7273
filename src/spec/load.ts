import type { Diagnostic } from '../base/diagnostic.ts';
import { sortDiagnostics } from '../base/diagnostic.ts';
import { findContradictions } from './consistency/consistency.ts';
import { checkOwnKeys } from './consistency/own-keys.ts';
import { findSamePorts } from './consistency/same-ports.ts';
import { allPhases } from './input.ts';
import type {
  LoadFailed,
  LoadInput,
  LoadNeeds,
  LoadResult,
  LoadedModel,
  LoadedNames,
  Loaded,
} from './input.ts';
import { loadModel, positionOf } from './load-model.ts';
import { pathInFile, sectionOf } from './jobs.ts';
import { resolveEnvFiles } from './env-files.ts';
import { normalize } from './normalize/normalize.ts';
import { projectNameOf } from './project-name.ts';
import { dropUnused, isEnabled, selectServices, splitByProfile } from './select.ts';
import { typeProject } from './decode/type-project.ts';
import { salvage } from './salvage.ts';
import { isRemoteResource } from './remote.ts';
import {
  LoadStopped,
  NeedMore,
  lookupOf,
  newSession,
  peek,
  stop,
  stopOnErrors,
  yamlOf,
} from './session.ts';
import type { Session } from './session.ts';
import { isDict, type Dict } from './source/values.ts';
import { WatchedVariables } from './environment.ts';

/**
 * Loads compose files into a project, or reports everything that is wrong with them. The host reads files:
 * while the result is `need`, add these files to `provided` and call again with the same input.
 * Bound: each round needs at least one new path; base/limits.ts limits files, nodes and depth.
 * Errors: diagnostics with codes SPEC_… and GRAPH_CYCLE. Nothing in a file makes it throw.
 */
export function load(input: LoadInput): LoadResult {
  return attempt(input, (session) => {
    const { model, projectName, environment } = prepare(session);
    return typed(session, model, projectName, environment);
  });
}

/** Loads the model without decoding it, for `config --no-interpolate` and `--variables`. */
export function loadUntyped(input: LoadInput): LoadedModel | LoadFailed | LoadNeeds {
  return attempt(input, (session) => {
    const { model, projectName } = prepare(session);
    return {
      kind: 'model',
      model,
      projectName,
      diagnostics: sortDiagnostics(session.report.diagnostics),
    };
  });
}

/**
 * Loads only names, for commands on deployed services. Users can inspect and stop what runs even if the files
 * have errors, as long as the project name is certain.
 */
export function loadNames(input: LoadInput): LoadedNames | LoadFailed | LoadNeeds {
  let names: LoadedNames | null = null;
  const result = attempt(input, (session) => {
    const { projectName, environment } = begin(session);
    if (isNameSure(session)) names = { kind: 'names', projectName, serviceNames: null, hasErrors: true };
    const model = modelOf(session, environment);
    const namesWith = (isWanted: (service: Dict) => boolean): string[] =>
      Object.entries(sectionOf(model, 'services')).flatMap(([name, one]) =>
        isDict(one) && isWanted(one) ? [name] : [],
      );
    return (names = {
      kind: 'names',
      projectName,
      serviceNames: ['services', 'jobs'].flatMap((key) => Object.keys(sectionOf(model, key))),
      hasErrors: session.report.hasErrors,
      ...(namesWith((one) => 'provider' in one).length > 0 ? { hasProviders: true } : {}),
      inactiveNames: namesWith(
        ({ profiles }) =>
          Array.isArray(profiles) &&
          !isEnabled({ profiles: profiles.map(String) }, input.profiles ?? []),
      ),
      unattachedNames: namesWith(({ attach }) => attach === false || attach === 'false'),
    });
  });
  return result.kind === 'failed' && names !== null ? names : result;
}

/** Finds only the name of the project, which takes no more than parsing its compose files. */
export function loadProjectName(input: LoadInput): LoadedNames | LoadFailed | LoadNeeds {
  return attempt(input, (session): LoadedNames => ({
    kind: 'names',
    projectName: begin(session).projectName,
    serviceNames: null,
    hasErrors: false,
  }));
}

/** Whether the project name is certain: it could be in the unreadable part of a file. */
function isNameSure({ input }: Session): boolean {
  if (input.projectName?.isExplicit === true) return true;
  return input.files.every((file) => {
    const provided = input.provided.get(file);
    return (
      provided?.kind === 'file' &&
      !yamlOf(file, provided).diagnostics.some((one) => one.severity === 'error')
    );
  });
}

function attempt<T extends Loaded | LoadedModel | LoadedNames>(
  input: LoadInput,
  run: (session: Session) => T,
): T | LoadFailed | LoadNeeds {
  const session = newSession(input, { ...allPhases, ...input.phases });
  try {
    const result = run(session);
    if (session.needs.size > 0) return needsOf(session);
    return session.report.hasErrors ? failed(session.report.diagnostics) : result;
  } catch (error) {
    if (error instanceof NeedMore) return needsOf(session);
    if (error instanceof LoadStopped)
      return session.needs.size > 0 && !session.report.hasErrors
        ? needsOf(session)
        : failed(session.report.diagnostics);
    throw error;
  }
}

/** Finds the project name. */
function begin(session: Session): {
  readonly projectName: string;
  readonly environment: ReadonlyMap<string, string>;
} {
  const { input, report } = session;
  if (input.files.length === 0) {
    report.error({ code: 'SPEC_NO_FILE', message: 'no compose file is given' });
    return stop();
  }
  for (const file of input.files) {
    if (!isRemoteResource(file)) continue;
    report.error({
      code: 'SPEC_REMOTE_UNSUPPORTED',
      message: `the file is not on this host: ${file}`,
      hint: 'download it first, and use the local file',
    });
  }
  stopOnErrors(session);
  for (const file of input.files) peek(session, file);
  if (session.needs.size > 0) throw new NeedMore();
  const projectName = projectNameOf(session);
  stopOnErrors(session);
  return {
    projectName,
    environment: new WatchedVariables(input.environment, input.onVariable).set(
      'COMPOSE_PROJECT_NAME',
      projectName,
    ),
  };
}

function modelOf(session: Session, environment: ReadonlyMap<string, string>): Dict {
  const { input, phases } = session;
  return loadModel(
    { session, folder: input.workingDir, base: input.workingDir, environment, phases, included: [] },
    input.files,
  );
}

function prepare(session: Session): {
  readonly model: Dict;
  readonly projectName: string;
  readonly environment: ReadonlyMap<string, string>;
} {
  const { input, phases, report } = session;
  const { projectName, environment } = begin(session);
  const model = modelOf(session, environment);
  if (Object.keys(model).length === 0) {
    report.error({
      code: 'SPEC_EMPTY',
      message: 'the compose file is empty',
      hint: 'begin with `services:`',
      file: input.files[0],
      line: 1,
      column: 1,
    });
    return stop();
  }
  if (phases.validate && projectName === '') {
    report.error({
      code: 'SPEC_NO_NAME',
      message: 'the project has no name',
      hint: 'add a top-level `name:`, or use --project-name',
    });
    return stop();
  }
  if (phases.normalize) {
    model['name'] = projectName;
    normalize(model, lookupOf(environment), phases.nameResources);
  }
  return { model, projectName, environment };
}

function typed(
  session: Session,
  model: Dict,
  projectName: string,
  environment: ReadonlyMap<string, string>,
): Loaded {
  const { input, phases, report } = session;
  let everything = typeProject(model, projectName, report);
  if (report.hasOpenErrors) {
    salvage(session, model);
    everything = typeProject(model, projectName, report);
  }
  const profiles = [
    ...(input.profiles ?? []),
    ...[...(input.named ?? []), ...(input.services ?? [])].flatMap(
      (name) => everything.services[name]?.profiles ?? [],
    ),
  ];
  let { project, disabled } = splitByProfile(everything, profiles);
  const locate: Loaded['locate'] = (path) => positionOf(model, pathInFile(model, path), report, 'key');
  if (phases.checkConsistency) {
    checkOwnKeys(model, report);
    for (const one of findContradictions(project, disabled).filter(
      ({ path, fact }) =>
        phases.checkComposeKeys ||
        (path[2] !== 'container_name' &&
          !(path[2] === 'depends_on' && fact?.kind === 'undefined-dependency')),
    ))
      report.error({
        code: one.code,
        message: one.message,
        hint: one.hint,
        fact: one.fact,
        ...locate(one.path),
        path: pathInFile(model, one.path).join('.'),
      });
    for (const one of findSamePorts(project.services))
      report.warn({
        code: one.code,
        message: one.message,
        hint: one.hint,
        fact: one.fact,
        ...locate(one.path),
        path: pathInFile(model, one.path).join('.'),
      });
  }
  // With errors, the selection of services would be unreliable.
  if (report.hasErrors && (input.services ?? []).length > 0) return stop();
  if ((input.services ?? []).length > 0) {
    const selected = selectServices(everything, profiles, input.services ?? []);
    if ('unknown' in selected) {
      for (const name of selected.unknown)
        report.error({ code: 'SPEC_UNDEFINED', message: `no such service: ${name}` });
      return stop();
    }
    ({ project, disabled } = selected);
  }
  if (phases.dropUnused && !report.hasErrors) project = dropUnused(project);
  project = resolveEnvFiles(session, project, environment, locate);
  return {
    kind: 'loaded',
    project,
    disabledServices: disabled,
    profiles,
    workingDir: input.workingDir,
    files: input.files,
    readFiles: [...session.readFiles],
    envFiles: [...session.envFiles],
    environment,
    secretEnvironments: session.secretEnvironments,
    diagnostics: sortDiagnostics(report.diagnostics),
    locate,
  };
}

function needsOf(session: Session): LoadNeeds {
  return { kind: 'need', needs: [...session.needs.values()] };
}

function failed(diagnostics: readonly Diagnostic[]): LoadFailed {
  return { kind: 'failed', diagnostics: sortDiagnostics(diagnostics) };
}
