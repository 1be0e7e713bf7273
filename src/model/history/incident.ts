import {
  flag,
  integer,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
  variants,
} from '../../base/shape.ts';
import { problemShape } from '../problems/problem.ts';

const request = {
  timeMs: number,
  node: text,
  serviceName: text,
  method: text,
  host: text,
  path: text,
  status: integer,
  durationMs: number,
};

export type Incident = ValueOf<typeof incidentShape>;
export const incidentShape = named(
  'Incident',
  'Something that the history lists. A crash without an `exitCode` has killed a process of a container that kept ' +
    'running. A problem was last seen at `endMs`. A request without a response has the `status` 0.',
  variants('kind', {
    deployment: object({
      kind: oneOf('deployment'),
      timeMs: number,
      revision: integer,
      result: optional(text),
      subject: optional(text),
      restores: optional(integer),
      restoredFrom: optional(text),
    }),
    crash: object({
      kind: oneOf('crash'),
      timeMs: number,
      node: text,
      containerName: text,
      exitCode: nullable(integer),
      isOfMemory: flag,
    }),
    problem: object({ kind: oneOf('problem'), timeMs: number, endMs: number, problem: problemShape }),
    failed: object({ kind: oneOf('failed'), ...request }),
    slow: object({ kind: oneOf('slow'), ...request }),
  }),
);

export type BadRequest = Extract<Incident, { readonly kind: 'failed' | 'slow' }>;

export function isRequest(incident: Incident): incident is BadRequest {
  return incident.kind === 'failed' || incident.kind === 'slow';
}

/** One example of each status comes first, so that one incident doesn't hide another. Slow requests come last. */
export function differentFirst(requests: readonly BadRequest[]): BadRequest[] {
  const sorted = requests.toSorted((a, b) => Number(a.kind === 'slow') - Number(b.kind === 'slow'));
  const groups = Map.groupBy(sorted, (one) => `${one.serviceName} ${one.status}`);
  return [...new Set([...[...groups.values()].flatMap((same) => same.slice(0, 1)), ...sorted])];
}

export function endOf(incident: Incident): number {
  return incident.kind === 'problem' ? incident.endMs : incident.timeMs;
}

/** A new leader takes about this long to see a problem again. */
const gapMsMax = 60_000;

/** Oldest first. Each leader has recorded its own part of a problem, and its own copy of a deployment. */
export function mergedIncidents(all: readonly Incident[]): Incident[] {
  const merged: Incident[] = [];
  const places = new Map<string | number, number>();
  for (const one of all.toSorted((a, b) => a.timeMs - b.timeMs)) {
    const key =
      one.kind === 'problem' ? one.problem.id : one.kind === 'deployment' ? one.revision : null;
    const place = places.get(key ?? '') ?? -1;
    const known = merged[place];
    if (known?.kind === 'problem' && one.timeMs <= known.endMs + gapMsMax)
      merged[place] = { ...known, endMs: Math.max(known.endMs, endOf(one)) };
    else if (known?.kind === 'deployment') merged[place] = one;
    else {
      if (key !== null) places.set(key, merged.length);
      merged.push(one);
    }
  }
  return merged;
}
