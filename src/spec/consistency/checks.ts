import { keyWords } from '../../base/key-words.ts';
import type { Report } from '../report.ts';
import { ruleTree, walkRules } from '../rule-tree.ts';
import { isIpAddress } from '../short/port.ts';
import { isDict } from '../source/values.ts';
import type { Dict, Value } from '../source/values.ts';

/** Checks one value for a rule that a schema can't express. Returns the problem, if any. */
type Check = (
  value: Value,
  path: string,
) => { readonly message: string; readonly hint?: string } | undefined;

const checks: Readonly<Record<string, Check>> = {
  'volumes.*': externalAlone,
  'configs.*': oneSource(['file', 'environment', 'content']),
  'secrets.*': oneSource(['file', 'environment']),
  'services.*.ports.*': hostAddress,
  'services.*.develop.watch.*.path': notBlank,
  'services.*.deploy.resources.reservations.devices.*': countOrIds,
  'services.*.gpus.*': countOrIds,
};
const checkRules = ruleTree(checks);

/** Finds invalid combinations within a value. Source: compose-go validation (which rules). */
export function checkValues(model: Dict, report: Report): void {
  walkRules(model, checkRules, (check, value, place) => {
    const problem = check(value, place.path);
    if (problem !== undefined)
      report.errorAt(place, {
        code: 'SPEC_CONFLICT',
        message: `${keyWords(place.path)}: ${problem.message}`,
        hint: problem.hint,
      });
  });
}

function externalAlone(value: Value): ReturnType<Check> {
  if (!isDict(value) || value['external'] !== true) return undefined;
  const other = Object.keys(value).find(
    (key) => key !== 'name' && key !== 'external' && !key.startsWith('x-'),
  );
  return other === undefined
    ? undefined
    : {
        message: `\`external\` and \`${other}\` cannot be used together`,
        hint: 'an external volume already exists: set only its name',
      };
}

function oneSource(keys: readonly string[]): Check {
  return (value) => {
    const found = isDict(value) ? keys.filter((key) => key in value) : [];
    if (found.length > 1)
      return {
        message: `${found.join(' and ')} cannot be used together`,
        hint: `keep one of ${keys.join(', ')}`,
      };
    if (found.length === 1 || (isDict(value) && ('driver' in value || 'external' in value)))
      return undefined;
    return {
      message: `one of ${keys.join(', ')} must be set`,
      hint: `write for example \`file: ./secret.txt\``,
    };
  };
}

function hostAddress(value: Value): ReturnType<Check> {
  const address = isDict(value) && 'host_ip' in value ? value['host_ip'] : undefined;
  return address === undefined || (typeof address === 'string' && isIpAddress(address))
    ? undefined
    : { message: `\`${String(address)}\` is not an IP address` };
}

function notBlank(value: Value): ReturnType<Check> {
  return value === '' ? { message: 'the path is empty' } : undefined;
}

function countOrIds(value: Value): ReturnType<Check> {
  return isDict(value) && 'count' in value && 'device_ids' in value
    ? { message: '`count` and `device_ids` cannot be used together', hint: 'remove one of them' }
    : undefined;
}
