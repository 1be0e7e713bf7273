import { keyWords } from '../../base/key-words.ts';
import type { Report } from '../report.ts';
import { replaceAt, type RulePlace, ruleTree, walkRules } from '../rule-tree.ts';
import { isDict } from '../source/values.ts';
import type { Dict, Value } from '../source/values.ts';
import { isRemoteContext, isRemoteResource } from '../remote.ts';
import { expandHome, isAbsolutePath, isWindowsAbsolutePath, joinPath } from './posix.ts';

type Resolve = {
  /** The directory that relative paths start from; for an included file, it may be relative itself. */
  readonly folder: string;
  readonly home: string | undefined;
  readonly report: Report;
  /** Resolves the first symbolic link in a path of `develop.watch`; the host provides it. */
  readonly followLink: (path: string) => string;
};
type PathRule = (value: Value, context: Resolve, place: RulePlace) => Value;

const pathRules = ruleTree<PathRule>({
  'services.*.build.context': contextPath,
  'services.*.build.additional_contexts.*': contextPath,
  'services.*.build.ssh.*': hostPath,
  'services.*.env_file.*.path': anyPath,
  'services.*.label_file.*': anyPath,
  'services.*.extends.file': (value, context) =>
    typeof value === 'string' && isRemoteResource(value) ? value : anyPath(value, context),
  'services.*.develop.watch.*.path': (value, context) => {
    const path = anyPath(value, context);
    return typeof path === 'string' ? context.followLink(path) : path;
  },
  'services.*.volumes.*': mountPath,
  'configs.*.file': hostPath,
  'secrets.*.file': hostPath,
  'volumes.*': driverPath,
});

/** Makes the relative paths of a model relative to `folder`, in place. */
export function resolvePaths(model: Dict, context: Resolve): void {
  walkRules(model, pathRules, (rule, value, place) => replaceAt(place, rule(value, context, place)));
}

function anyPath(value: Value, { folder, home }: Resolve): Value {
  if (typeof value !== 'string' || value === '') return value;
  const path = expandHome(value, home);
  return isAbsolutePath(path) ? path : joinPath(folder, path);
}

/** Windows paths count as absolute, too, for an engine on another system. */
function hostPath(value: Value, { folder, home }: Resolve): Value {
  if (typeof value !== 'string') return value;
  const path = expandHome(value, home);
  return isAbsolutePath(path) || isWindowsAbsolutePath(path) ? path : joinPath(folder, path);
}

function contextPath(value: Value, context: Resolve): Value {
  if (
    typeof value !== 'string' ||
    value.includes('://') ||
    value.startsWith('service:') ||
    isRemoteContext(value)
  )
    return value;
  return anyPath(value, context);
}

function mountPath(value: Value, context: Resolve, place: Parameters<PathRule>[2]): Value {
  if (!isDict(value) || value['type'] !== 'bind') return value;
  if (!('source' in value)) {
    context.report.errorAt(place, {
      code: 'SPEC_BAD_VALUE',
      message: `${keyWords(place.path)}: a bind mount needs a source`,
      hint: 'add `source:` with a path on the host',
    });
    return value;
  }
  value['source'] = hostPath(value['source'] ?? null, context);
  return value;
}

/** A local volume with `o: bind` is equivalent to a bind mount. */
function driverPath(value: Value, context: Resolve): Value {
  const options = isDict(value) && value['driver'] === 'local' ? value['driver_opts'] : undefined;
  if (isDict(options) && options['o'] === 'bind' && 'device' in options)
    options['device'] = hostPath(options['device'] ?? null, context);
  return value;
}
