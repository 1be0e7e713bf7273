import type { Report } from './report.ts';
import { LoadStopped } from './session.ts';
import type { Session } from './session.ts';
import { isDict, newDict } from './source/values.ts';
import type { Dict, Value } from './source/values.ts';

/** Keys of a service that contain other names, and what to keep of an invalid entry: at least its name. */
const namedEntries: Readonly<Record<string, () => Dict | null>> = {
  networks: () => null,
  models: () => null,
  depends_on: newDict,
};
const sections: readonly string[] = [
  'services',
  'jobs',
  'networks',
  'volumes',
  'secrets',
  'configs',
  'models',
];

/**
 * Removes what a phase found invalid from the model, so that the next phases can find other errors. Names are
 * kept, since others refer to them. Errors that only follow from the removal are not reported
 * (Report.isFollowUp). Throws LoadStopped if too little would be left to check.
 */
export function salvage(session: Session, model: Dict): void {
  const { report } = session;
  if (!report.hasOpenErrors) return;
  const open = report.takeOpenErrors();
  if (
    open === null ||
    !session.phases.validate ||
    open.some((path) => !takeOut(model, stepsOf(model, path), report))
  )
    throw new LoadStopped();
  if (Object.keys(model).length === 0) throw new LoadStopped();
}

/** Returns false if the rest makes no sense without it. */
function takeOut(model: Dict, steps: readonly string[], report: Report): boolean {
  const [section = '', name, key, entry, inner] = steps;
  if (name === undefined) {
    if (sections.includes(section) || section === '' || section === 'include') return false;
    // Everything below a misspelled `networks:` is missing now.
    if (isDict(model[section])) report.areNamesUnsure = true;
    delete model[section];
    return true;
  }
  const parts = model[section];
  if (!sections.includes(section) || !isDict(parts)) return false;
  const part = parts[name];
  const isWorkload = section === 'services' || section === 'jobs';
  // Services that extend this one miss what is removed from it.
  if (key === 'extends' || Object.values(parts).some((one) => isDict(one) && 'extends' in one))
    report.areBasesUnsure = true;
  if (!isDict(part) || key === undefined || key === 'profiles') {
    parts[name] = isWorkload ? stub() : newDict();
    return true;
  }
  const entries = part[key];
  if (!isWorkload || entry === undefined || !Object.hasOwn(namedEntries, key) || !isDict(entries))
    delete part[key];
  else {
    const held = entries[entry];
    if (inner !== undefined && isDict(held)) delete held[inner];
    else entries[entry] = namedEntries[key]?.() ?? null;
  }
  return true;
}

/** Returns a placeholder that passes all checks. */
function stub(): Dict {
  const service = newDict();
  service['image'] = 'none';
  return service;
}

/** The names along a path, down to the first list. A name may have dots itself. */
function stepsOf(model: Dict, path: string): readonly string[] {
  const steps: string[] = [];
  let at: Dict | undefined = model;
  let rest = path;
  while (rest !== '' && at !== undefined) {
    const known: string | undefined = Object.keys(at)
      .filter((key) => rest === key || rest.startsWith(`${key}.`) || rest.startsWith(`${key}[`))
      .sort((a, b) => b.length - a.length)[0];
    const name = known ?? rest.split(/[.[]/)[0] ?? rest;
    steps.push(name);
    rest = rest.slice(name.length).replace(/^\./, '');
    const child: Value | undefined = known === undefined ? undefined : at[known];
    at = isDict(child) ? child : undefined;
  }
  return steps;
}
