import { nearestWord } from '../../base/nearest.ts';
import { autoscaleKey, autoscaleProblems, type KeyProblem } from '../../model/services/autoscale.ts';
import {
  jobKeyProblems,
  timeLimitProblems,
  triggerProblems,
} from '../../model/schedules/job-problems.ts';
import { timeLimitKey } from '../../model/schedules/time-limit.ts';
import type { Project, Service } from '../../model/project.ts';
import { standbyKey } from '../../model/standby/policy.ts';
import { sectionOf } from '../jobs.ts';
import type { Report } from '../report.ts';
import { isDict, isList } from '../source/values.ts';
import type { Dict } from '../source/values.ts';

/** The mistakes of a job, or those of a service that concern jobs and `x-autoscale`. */
export function workloadProblems({ services }: Project, service: Service): KeyProblem[] {
  if (service.triggers !== undefined)
    return [
      ...jobKeyProblems(service),
      ...triggerProblems(service.triggers),
      ...timeLimitProblems(service),
    ];
  const jobs = Object.keys(service.depends_on ?? {}).filter(
    (one) => services[one]?.triggers !== undefined,
  );
  return [
    ...autoscaleProblems(service),
    ...jobs.map((name) => ({
      path: ['depends_on', name],
      message: `it depends on the job \`${name}\`, and only jobs can`,
      hint: `use \`pre_start\`, or make \`${name}\` a service`,
    })),
  ];
}

/** What a project no longer shows: a job with the name of a service, and keys of ours that would be ignored. */
export function checkOwnKeys(model: Dict, report: Report): void {
  const [services, jobs] = [sectionOf(model, 'services'), sectionOf(model, 'jobs')];
  for (const key of Object.keys(jobs).filter((name) => name in services))
    report.errorAt(
      { container: jobs, key, part: 'key', path: `jobs.${key}` },
      {
        code: 'SPEC_CONFLICT',
        message: `\`${key}\` is both a service and a job`,
        hint: 'rename one of them',
      },
    );
  checkStandbyPlaces(model, report);
  for (const [name, service] of Object.entries(services))
    if (isDict(service)) checkPlaces(name, service, report);
  for (const [name, service] of Object.entries(services))
    if (isDict(service) && timeLimitKey in service)
      report.warnAt(
        { container: service, key: timeLimitKey, part: 'key' },
        {
          code: 'SPEC_UNKNOWN_KEY',
          message: `service \`${name}\`: \`${timeLimitKey}\` has no effect here`,
          hint: 'only those under `jobs` have a time limit',
        },
      );
}

/** A misspelling has the `prefix`, too: other tools have similar keys. */
const serviceKeys = [
  { own: autoscaleKey, prefix: 'x-auto', purpose: 'to scale with the load' },
  { own: 'x-canary', prefix: 'x-can', purpose: 'to test new versions' },
  { own: 'x-ingress', prefix: 'x-i', purpose: 'to give it a route' },
];

function checkPlaces(name: string, service: Dict, report: Report): void {
  const deploy = sectionOf(service, 'deploy');
  for (const { own, prefix, purpose } of serviceKeys) {
    if (own in service) continue;
    for (const container of [service, deploy, sectionOf(deploy, 'update_config')]) {
      const key = Object.keys(container).find(
        (one) => one.toLowerCase().startsWith(prefix) && nearestWord(one, [own]) !== undefined,
      );
      if (key === undefined) continue;
      report.warnAt(
        { container, key, part: 'key' },
        {
          code: 'SPEC_UNKNOWN_KEY',
          message: `service \`${name}\`: \`${key}\` has no effect here`,
          hint: `${purpose}, write \`${own}\` directly below the service`,
        },
      );
    }
  }
}

/** A user who has misspelt or misplaced `x-standby` would rely on a copy that doesn't exist. */
function checkStandbyPlaces(model: Dict, report: Report): void {
  const services = Object.values(sectionOf(model, 'services')).filter(isDict);
  const mounts = services.flatMap(({ volumes = null }) =>
    isList(volumes) ? volumes.filter(isDict) : [],
  );
  const volumes = Object.values(sectionOf(model, 'volumes')).filter(isDict);
  const hasPaths = ({ volumes = null }: Dict): boolean =>
    isList(volumes) && volumes.some((one) => isDict(one) && one['type'] === 'bind');
  const places = [
    ...services.filter((one) => !(standbyKey in one && hasPaths(one))),
    ...mounts,
    ...volumes.filter((one) => !(standbyKey in one)),
  ];
  for (const container of places) {
    const key = Object.keys(container).find(
      (one) => one.toLowerCase().startsWith('x-sta') && nearestWord(one, [standbyKey]) !== undefined,
    );
    if (key === undefined) continue;
    report.warnAt(
      { container, key, part: 'key' },
      {
        code: 'SPEC_UNKNOWN_KEY',
        message: `\`${key}\` has no effect here`,
        hint:
          `to get a standby copy, write \`${standbyKey}\` below a volume in the top-level \`volumes\`, ` +
          'or below a service that writes to a path of the project',
      },
    );
  }
}
