import { containerLogs, inspectContainer } from '../../api/containers.ts';
import { watchNodeEvents } from '../../api/events.ts';
import { readContainerCounters } from '../../api/sessions.ts';
import { isAppError } from '../../base/app-error.ts';
import { logBytes, outputType } from '../../docker/containers/output.ts';
import { dockerStats, type Sample } from '../../docker/containers/stats.ts';
import { badRequest, unsupported } from '../../docker/errors.ts';
import { dockerEvent, eventFilters, matchesEvent } from '../../docker/events.ts';
import { timeParameter } from '../../docker/time.ts';
import { realClock } from '../../os/real-clock.ts';
import { containerRoute } from './container-route.ts';
import {
  byteStream,
  type DockerReply,
  type DockerRequest,
  type DockerRoute,
  json,
  jsonStream,
  route,
} from './route.ts';

const sampleMs = 1000;

export const streamRoutes: readonly DockerRoute[] = [
  route('GET', '/events', watch),
  containerRoute('GET', '/logs', logs, { statuses: { DOCKER_UNSUPPORTED: 501 } }),
  containerRoute('GET', '/stats', stats),
];

async function watch({ events, query }: DockerRequest): Promise<DockerReply> {
  const filters = query.filters(eventFilters);
  const [since, until] = [timeParameter(query, 'since'), timeParameter(query, 'until')];
  if (since !== undefined && until !== undefined && since > until)
    throw badRequest("since can't be after until");
  const isPast = query.text('since') !== undefined || until !== undefined;
  const range = {
    sinceMs: isPast ? Math.floor(since ?? 0) : undefined,
    untilMs: until && Math.floor(until),
  };
  const all = await events(watchNodeEvents, range);
  async function* matching(): AsyncIterable<object> {
    for await (const event of all) if (matchesEvent(event, filters)) yield dockerEvent(event);
  }
  return jsonStream(matching());
}

async function logs(
  { call, events, query, version }: DockerRequest,
  name: string,
): Promise<DockerReply> {
  const streams = { stdout: query.flag('stdout'), stderr: query.flag('stderr') };
  if (!streams.stdout && !streams.stderr)
    throw badRequest('Bad parameters: you must choose at least one stream', 'stdout or stderr');
  const { Id, Config, LogPath } = await call(inspectContainer, { name });
  if (LogPath === '') throw unsupported('reading logs with the log driver none');
  const tail = query.text('tail') ?? '';
  const lines = await events(containerLogs, {
    name: Id,
    follow: query.flag('follow'),
    tail: /^\d{1,15}$/.test(tail) ? Number(tail) : undefined,
    since: timeParameter(query, 'since'),
    until: timeParameter(query, 'until'),
  });
  const format = { isRaw: Config.Tty, hasTimes: query.flag('timestamps') };
  async function* chunks(): AsyncIterable<Uint8Array> {
    for await (const line of lines) if (streams[line.stream]) yield logBytes(line, format);
  }
  return byteStream(outputType(format.isRaw, version), chunks());
}

async function stats({ call, query, signal }: DockerRequest, name: string): Promise<DockerReply> {
  if (query.flag('stream', true) && query.flag('one-shot'))
    throw badRequest('cannot have stream=true and one-shot=true');
  const { Id: id, Name } = await call(inspectContainer, { name });
  const container = { id, name: Name };
  const sample = async (): Promise<Sample> => (await call(readContainerCounters, { name: id })).counters;
  const next = (): Promise<Sample> => realClock.sleep(sampleMs, signal).then(sample);
  const first = await sample();
  if (!query.flag('stream', true)) {
    const isOnce = first === null || query.flag('one-shot');
    return json(
      isOnce ? dockerStats(container, first, null) : dockerStats(container, await next(), first),
    );
  }
  async function* samples(): AsyncIterable<object> {
    try {
      for (
        let [now, before]: [Sample, Sample] = [first, null];
        !signal.aborted;
        [now, before] = [await next(), now]
      )
        yield dockerStats(container, now, before);
    } catch (error) {
      if (!isAppError(error, 'DAEMON_CONTAINER_NOT_FOUND')) throw error;
    }
  }
  return jsonStream(samples());
}
