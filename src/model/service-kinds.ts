import type { ServiceObject } from './objects.ts';
import type { Service } from './project.ts';

/** The containers of a job run once, until they succeed. Source: Swarm, replicated-job and global-job. */
export function isJob({ deploy }: Pick<Service, 'deploy'>): boolean {
  return deploy?.mode?.endsWith('-job') === true;
}

/** It is one of the `jobs` of a compose file. */
export function hasTriggers({ triggers }: Pick<Service, 'triggers'>): boolean {
  return triggers !== undefined;
}

/** Marks the copy of such a job that is one run of it. As an extension, it passes nodes of any version. */
export const jobRunKey = 'x-flotilla-job-run';

export function isJobRun({ spec, run }: Pick<ServiceObject, 'spec' | 'run'>): boolean {
  return run?.of != null && spec[jobRunKey] === true;
}

/** The label with the name of the stack, which `stack deploy` gives to everything that it creates. */
export const stackLabel = 'com.docker.stack.namespace';

export function isOfStack({ deploy }: Pick<Service, 'deploy'>): boolean {
  return deploy?.labels?.[stackLabel] !== undefined;
}
