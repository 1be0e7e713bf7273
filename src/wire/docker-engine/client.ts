import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { AppError } from '../../base/app-error.ts';
import { type Clock, timeout } from '../../base/clock.ts';
import { isRecord, parseTrustedJson, textIn } from '../../base/record.ts';
import { codeOf, transportOver } from '../http-client.ts';

export type DockerCall = {
  readonly body?: unknown;
  readonly signal?: AbortSignal;
  readonly msMax?: number;
};

/** Calls a real Docker. Errors: DOCKER_NO_ANSWER, DOCKER_NOT_FOUND, DOCKER_CALL_FAILED. */
export type DockerEngine = {
  /** Out: the JSON of the response, or null. */
  readonly call: (method: string, target: string, options?: DockerCall) => Promise<unknown>;
  /** `msMax` limits each wait for bytes. */
  readonly stream: (method: string, target: string, options?: DockerCall) => AsyncGenerator<Uint8Array>;
};

export function dockerEngine(socketPath: string, clock: Pick<Clock, 'after'>): DockerEngine {
  const silent = (why: string): AppError =>
    new AppError({
      code: 'DOCKER_NO_ANSWER',
      message: `Docker does not answer at ${socketPath} (${why})`,
      hint: 'check that it runs: docker info',
    });
  const send = transportOver({
    dial: () => connect(socketPath),
    openEvent: 'connect',
    unreachable: (cause) => silent(codeOf(cause)),
    lost: () => silent('it closed the connection'),
  });
  const stream: DockerEngine['stream'] = async function* (method, target, options = {}) {
    const { body: json, msMax = 30_000 } = options;
    const end = new AbortController();
    const inTime = async <T>(work: Promise<T>): Promise<T> => {
      using late = timeout(clock, msMax);
      late.addEventListener('abort', () => end.abort(silent(`waited ${msMax / 1000} s`)));
      return await work;
    };
    const signal = AbortSignal.any([end.signal, options.signal ?? end.signal]);
    const body =
      json === undefined
        ? null
        : { mediaType: 'application/json', content: Buffer.from(JSON.stringify(json)) };
    try {
      const { status, body: bytes } = await inTime(
        send({ method, target, body, protocol: null, signal }),
      );
      if (status >= 400) {
        const said = parseTrustedJson(await inTime(text(bytes)));
        throw new AppError({
          code: status === 404 ? 'DOCKER_NOT_FOUND' : 'DOCKER_CALL_FAILED',
          message: `Docker refused ${method} ${target}: ${isRecord(said) ? textIn(said, 'message') : status}`,
        });
      }
      for (let next = await inTime(bytes.next()); !next.done; next = await inTime(bytes.next()))
        yield next.value;
    } finally {
      end.abort();
    }
  };
  return { stream, call: async (...request) => parseTrustedJson(await text(stream(...request))) };
}
