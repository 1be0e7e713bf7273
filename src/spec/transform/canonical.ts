import { workloadsOf } from '../jobs.ts';
import type { Report } from '../report.ts';
import { replaceAt, ruleTree, walkRules } from '../rule-tree.ts';
import { isDict, isList, newDict } from '../source/values.ts';
import type { Dict, Value } from '../source/values.ts';
import {
  buildForm,
  dependsOnForm,
  deviceForm,
  envFileForm,
  extendsForm,
  gpusForm,
  keyValueForm,
  mountForm,
  namesForm,
  fileForm,
  portsForm,
  resourceForm,
  sshForm,
  textForm,
  textListForm,
  ulimitForm,
} from './forms.ts';
import type { Short } from './short.ts';

type Form = { readonly rewrite: (short: Short) => Value; readonly isDeep?: boolean };

/**
 * Keys with a short syntax. Keys below them are only converted if `isDeep`. Source: Compose spec; compose-go
 * transform (which keys).
 */
const forms: Readonly<Record<string, Form>> = {
  'services.*': { rewrite: ({ value }) => value, isDeep: true },
  'services.*.build': { rewrite: buildForm, isDeep: true },
  'services.*.build.secrets.*': { rewrite: fileForm },
  'services.*.build.provenance': { rewrite: textForm },
  'services.*.build.sbom': { rewrite: textForm },
  'services.*.build.additional_contexts': { rewrite: keyValueForm },
  'services.*.build.ssh': { rewrite: sshForm },
  'services.*.build.ulimits.*': { rewrite: ulimitForm },
  'services.*.depends_on': { rewrite: dependsOnForm },
  'services.*.env_file': { rewrite: envFileForm },
  'services.*.label_file': { rewrite: textListForm },
  'services.*.extends': { rewrite: extendsForm },
  'services.*.gpus': { rewrite: gpusForm },
  'services.*.networks': { rewrite: namesForm },
  'services.*.models': { rewrite: namesForm },
  'services.*.volumes.*': { rewrite: mountForm },
  'services.*.dns': { rewrite: textListForm },
  'services.*.devices.*': { rewrite: deviceForm },
  'services.*.secrets.*': { rewrite: fileForm },
  'services.*.configs.*': { rewrite: fileForm },
  'services.*.ports': { rewrite: portsForm },
  'services.*.ulimits.*': { rewrite: ulimitForm },
  'services.*.develop.watch.*.ignore': { rewrite: textListForm },
  'services.*.develop.watch.*.include': { rewrite: textListForm },
  'services.*.triggers.schedule.*': { rewrite: scheduleForm },
  'volumes.*': { rewrite: resourceForm },
  'networks.*': { rewrite: resourceForm },
  'secrets.*': { rewrite: resourceForm },
  'configs.*': { rewrite: resourceForm },
};
const formRules = ruleTree(forms);

/** Converts a model to long syntax, in place. */
export function canonicalize(model: Dict, report: Report, isLenient: boolean): void {
  walkRules(model, formRules, (form, value, place) => {
    const made = form.rewrite({ value, ...place, report, isLenient });
    if (made !== value) {
      replaceAt(place, made);
      if (isDict(made) || isList(made)) report.origins.expand(made, place.container, place.key);
    }
    return form.isDeep === true ? made : null;
  });
  dropEmptyDns(model);
}

/** Applies the rule for one path. */
export function canonicalValue(pattern: string, short: Short): Value {
  return forms[pattern]?.rewrite(short) ?? short.value;
}

function scheduleForm({ value }: Short): Value {
  return typeof value === 'string' ? Object.assign(newDict(), { cron: value }) : value;
}

/** Removes empty entries of `dns`, which come from unset variables, as the reference does. */
function dropEmptyDns(model: Dict): void {
  for (const service of workloadsOf(model)) {
    const dns = service['dns'];
    if (isList(dns) && dns.some((one) => one === '' || one === null))
      service['dns'] = dns.filter((one) => one !== '' && one !== null);
  }
}
