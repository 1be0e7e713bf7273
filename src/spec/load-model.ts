import { keyWords } from '../base/key-words.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { checkValues } from './consistency/checks.ts';
import { applyExtends } from './extends/apply-extends.ts';
import { applyInclude } from './include/apply-include.ts';
import { interpolateModel } from './interpolate/model.ts';
import { sectionOf } from './jobs.ts';
import { mergeModels } from './merge/merge.ts';
import { enforceUnique } from './merge/unique.ts';
import { fillFromEnvironment } from './normalize/environment.ts';
import { resolvePaths } from './paths/resolve-paths.ts';
import type { Report } from './report.ts';
import { applyResets } from './reset.ts';
import { validateModel } from './schema/validate.ts';
import { salvage } from './salvage.ts';
import { readRequired, followLink, lookupOf, stop, stopOnErrors, yamlOf } from './session.ts';
import type { FileModel, Scope } from './session.ts';
import { buildModel } from './source/build-model.ts';
import { FloatValue, TimeValue, isDict, isList, kindOf, newDict } from './source/values.ts';
import type { Dict, List, Value } from './source/values.ts';
import { canonicalize } from './transform/canonical.ts';
import { setDefaults } from './transform/defaults.ts';
import { whyUnread } from './unread-file.ts';

/**
 * Loads and merges files into a model in long syntax, with defaults, checks and resolved paths. Included
 * projects go through the same phases.
 * Source: Compose spec; the order of phases is that of the reference.
 */
export function loadModel(scope: Scope, files: readonly string[]): Dict {
  const { session, phases } = scope;
  const { report } = session;
  let model = newDict();
  for (const file of files)
    model = loadFile({ ...scope, included: [...scope.included, file] }, file, model).model;
  setDefaults(model);
  if (phases.validate) checkValues(model, report);
  salvage(session, model);
  if (phases.resolvePaths)
    resolvePaths(model, {
      folder: scope.folder,
      home: session.input.home,
      report,
      followLink: (path) => followLink(session, path),
    });
  salvage(session, model);
  fillFromEnvironment(model, scope.environment);
  // An included project is complete before the one that includes it, and has that one's variables too.
  for (const name of Object.keys(sectionOf(model, 'secrets')))
    if (!session.secretEnvironments.has(name)) session.secretEnvironments.set(name, scope.environment);
  return model;
}

/** Merges a file over the model, document by document. */
function loadFile(scope: Scope, file: string, earlier: Dict): FileModel {
  const { session } = scope;
  const { report } = session;
  const provided = readRequired(session, file);
  if (provided.kind !== 'file') {
    const { code, reason } = whyUnread(provided);
    report.error({
      code,
      message: `${file} ${reason}`,
      ...(code === 'SPEC_FILE_TOO_LARGE'
        ? { hint: 'keep data out of the compose file: use configs or secrets with `file:`' }
        : {}),
    });
    return stop();
  }
  const read = yamlOf(file, provided);
  for (const diagnostic of read.diagnostics) report.add(diagnostic);
  stopOnErrors(session);
  let model = earlier;
  let resets: FileModel['resets'] = [];
  for (const { source, document } of read.documents) {
    const built = buildModel({ source, document, origins: report.origins, report });
    stopOnErrors(session);
    if (
      built === undefined ||
      (built.value === null &&
        document.contents === null &&
        read.documents.length === 1 &&
        !/^---/m.test(source.text))
    )
      continue;
    resets = built.resets;
    if (!isDict(built.value)) {
      report.error({
        code: 'SPEC_WRONG_TYPE',
        message: `the file must contain a mapping, not ${kindOf(built.value)}`,
        hint: 'begin with `services:`',
        file,
        line: 1,
        column: 1,
      });
      return stop();
    }
    model = layDocument(scope, file, model, { model: built.value, resets });
  }
  return { model, resets };
}

function layDocument(scope: Scope, file: string, earlier: Dict, later: FileModel): Dict {
  const { session, phases } = scope;
  const { report } = session;
  const { model, resets } = later;
  if (phases.interpolate) interpolateModel(model, { lookup: lookupOf(scope.environment), report });
  salvageIn(scope, model);
  if (phases.include) applyInclude({ scope, model, loadIncluded: loadModel, resets });
  applyResets(earlier, resets);
  if (phases.extends) applyExtends({ scope, readBase, model, file, resets });
  salvageIn(scope, model);
  const merged = mergeModels(earlier, model, report);
  enforceUnique(merged, report);
  if (phases.validate) {
    validate(merged, report);
    if ('version' in merged) {
      report.warnAt(
        { container: merged, key: 'version', part: 'key', path: 'version' },
        {
          code: 'SPEC_OLD_VERSION',
          message: '`version` is obsolete and ignored',
          hint: 'remove it',
        },
      );
      delete merged['version'];
    }
  }
  salvageIn(scope, merged);
  canonicalize(merged, report, !phases.interpolate);
  // Port ranges are expanded by now, so duplicates can appear.
  enforceUnique(merged, report);
  salvageIn(scope, merged);
  return merged;
}

/** NOTE: paths in the base of an `extends` differ from those of the project. */
function salvageIn(scope: Scope, model: Dict): void {
  if (scope.phases.validate) salvage(scope.session, model);
  else stopOnErrors(scope.session);
}

/** Loads a file as the base of an `extends`. Includes, extends and checks are left to the extending file. */
function readBase(scope: Scope, path: string): FileModel {
  return loadFile(
    { ...scope, phases: { ...scope.phases, include: false, extends: false, validate: false } },
    path,
    newDict(),
  );
}

function validate(model: Dict, report: Report): void {
  const plain = plainOf(model, report, '');
  for (const error of validateModel(plain)) {
    const position = positionOf(model, error.path.map(String), report, error.on);
    report.error({
      code: error.code,
      message: error.message,
      hint: error.hint,
      fact: error.fact,
      ...position,
      path: error.path.join('.'),
    });
  }
}

/** Returns the position of a model path, or that of its nearest parent. */
export function positionOf(
  model: Dict,
  path: readonly string[],
  report: Report,
  part: 'key' | 'value',
): Pick<Diagnostic, 'file' | 'line' | 'column' | 'length'> | undefined {
  let at: Dict | List = model;
  let position = report.origins.startOf(model);
  for (const [index, name] of path.entries()) {
    const isLast = index === path.length - 1;
    const key: string | number = isList(at) ? Number(name.replace(/^\[|\]$/g, '')) : name;
    position = report.origins.at(at, key, isLast ? part : 'key') ?? position;
    const child: Value | undefined = isList(at)
      ? typeof key === 'number'
        ? at[key]
        : undefined
      : at[name];
    if (!isDict(child) && !isList(child)) break;
    at = child;
  }
  return position;
}

/**
 * Converts the model to JSON values for the schema. Dates are only valid in extensions. Shares unchanged
 * parts.
 */
function plainOf(value: Value, report: Report, path: string): unknown {
  if (value instanceof FloatValue) return Number.isFinite(value.value) ? value.value : 0.5;
  if (typeof value === 'bigint') return Number(value);
  if (isList(value))
    return mapped(value, (item, index) => checked(value, index, item, report, `${path}[${index}]`));
  if (!isDict(value)) return value;
  let copy: Record<string, unknown> | undefined;
  for (const key of Object.keys(value)) {
    if (key.startsWith('x-') && !['x-autoscale', 'x-canary', 'x-standby'].includes(key)) continue;
    const child = value[key] ?? null;
    const plain = checked(value, key, child, report, path === '' ? key : `${path}.${key}`);
    if (plain === child) continue;
    copy ??= Object.assign<Record<string, unknown>, Dict>(newDict(), value);
    copy[key] = plain;
  }
  return copy ?? value;
}

function checked(
  container: Dict | List,
  key: string | number,
  value: Value,
  report: Report,
  path: string,
): unknown {
  if (!(value instanceof TimeValue)) return plainOf(value, report, path);
  report.errorAt(
    { container, key, path },
    {
      code: 'SPEC_WRONG_TYPE',
      message: `${keyWords(path)}: this is read as a date`,
      hint: 'put quotes around it',
    },
  );
  return value.text;
}

function mapped(list: List, change: (item: Value, index: number) => unknown): unknown[] {
  let copy: unknown[] | undefined;
  list.forEach((item, index) => {
    const plain = change(item, index);
    if (plain === item) return;
    copy ??= [...list];
    copy[index] = plain;
  });
  return copy ?? list;
}
