import { workloadsOf } from '../jobs.ts';
import { isDict, isList } from '../source/values.ts';
import type { Dict } from '../source/values.ts';

/**
 * Fills in values from the environment, for lines of `environment` without a value and for the content of
 * configs. In place. Secrets are not read here, so that their content is never part of the model.
 */
export function fillFromEnvironment(model: Dict, environment: ReadonlyMap<string, string>): void {
  for (const service of workloadsOf(model)) {
    if (!isList(service['environment'])) continue;
    service['environment'] = service['environment']
      .filter((line) => typeof line === 'string')
      .map((line) => (environment.has(line) ? `${line}=${environment.get(line) ?? ''}` : line));
  }
  const configs = model['configs'];
  for (const config of isDict(configs) ? Object.values(configs) : []) {
    if (!isDict(config) || typeof config['environment'] !== 'string') continue;
    const found = environment.get(config['environment']);
    if (found !== undefined) config['content'] = found;
  }
}
