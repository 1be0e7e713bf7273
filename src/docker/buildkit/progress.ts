import type { BuildProgress } from '../../api/builds.ts';
import type { Place } from '../../base/app-error.ts';
import { base64FromBytes } from '../../base/base64.ts';
import { sha256Hex } from '../../base/sha256.ts';
import type { RpcStatus } from '../../rpc/method.ts';
import { type Status, timeOf } from './messages.ts';

const encoder = new TextEncoder();

/** Converts the progress of one build to BuildKit's, whose steps are called vertexes. */
export class Progress {
  readonly #ref: string;
  readonly #nowMs: () => number;
  readonly #startedMs = new Map<string, number>();
  dockerfile: { readonly name: string; readonly text: string } = { name: 'Dockerfile', text: '' };

  constructor(ref: string, nowMs: () => number) {
    this.#ref = ref;
    this.#nowMs = nowMs;
  }

  /** null: there is nothing to show. */
  of(event: BuildProgress): Status | null {
    switch (event.kind) {
      case 'step':
        return this.step(event.title, event.state, String(event.id));
      case 'output':
        return this.output(String(event.id), event.text, event.stream);
      case 'pull':
        return this.#pull(event.event);
      case 'finding':
        return event.severity === 'warning'
          ? this.warning(`${event.message} (line ${event.line})`, event)
          : null;
      case 'dockerfile':
        this.dockerfile = { ...this.dockerfile, text: event.text };
        return null;
      case 'files-wanted':
      case 'built':
        return null;
    }
  }

  step(
    name: string,
    state: Extract<BuildProgress, { kind: 'step' }>['state'],
    key: string = name,
  ): Status {
    const errors = { failed: 'the step has failed', canceled: 'context canceled' };
    const error = state === 'failed' || state === 'canceled' ? errors[state] : '';
    const times = this.#times(key, state !== 'started');
    return {
      vertexes: [{ digest: this.#digest(key), name, cached: state === 'cached', error, ...times }],
    };
  }

  output(key: string, text: string, stream: 'stdout' | 'stderr' = 'stdout'): Status {
    const log = { vertex: this.#digest(key), time: timeOf(this.#nowMs()), text: encoder.encode(text) };
    return { logs: [{ ...log, stream: stream === 'stdout' ? 1 : 2 }] };
  }

  /** A line below a step. */
  part(key: string, id: string, { isDone = true, current = 0, total = 0 } = {}): Status {
    const times = { time: timeOf(this.#nowMs()), ...this.#times(`${key} ${id}`, isDone) };
    return { statuses: [{ id, vertex: this.#digest(key), current, total, ...times }] };
  }

  warning(message: string, at?: { readonly line: number; readonly hint?: string | undefined }): Status {
    const { name, text } = this.dockerfile;
    const { line = 0, hint } = at ?? {};
    const place = {
      file: { name, content: encoder.encode(text) },
      ranges: [{ start: { line }, end: { line } }],
    };
    const details = hint === undefined ? [] : [encoder.encode(hint)];
    const warning = {
      vertex: this.#digest(dockerfileStep),
      level: 1,
      short: encoder.encode(message),
      details,
    };
    return { warnings: [{ ...warning, ...(line > 0 ? place : {}) }] };
  }

  /** With these details of an error, the client prints the lines around its place. */
  detailsOf(at: Place | undefined): RpcStatus['details'] {
    const { name, text } = this.dockerfile;
    if (at?.kind !== 'file' || at.line < 1 || text.length > sourceCharsMax) return [];
    const range = { start: { line: at.line }, end: { line: at.line } };
    const source = {
      info: { filename: name, data: base64FromBytes(encoder.encode(text)) },
      ranges: [range],
    };
    return [
      {
        typeUrl: 'github.com/moby/buildkit/errdefs.Source+json',
        value: encoder.encode(JSON.stringify(source)),
      },
    ];
  }

  #pull(event: Extract<BuildProgress, { kind: 'pull' }>['event']): Status | null {
    if (event.kind !== 'progress') return null;
    const { id, parentId, status, currentBytes = 0, totalBytes = 0 } = event;
    const isDone = status !== 'working';
    if (parentId === undefined)
      return this.step(`pulling ${id.replace(/^Image /, '')}`, isDone ? 'done' : 'started', id);
    return this.part(parentId, id, { isDone, current: currentBytes, total: totalBytes });
  }

  #times(
    key: string,
    isDone: boolean,
  ): { started: ReturnType<typeof timeOf>; completed: ReturnType<typeof timeOf> | null } {
    const nowMs = this.#nowMs();
    const startedMs = this.#startedMs.get(key) ?? nowMs;
    this.#startedMs.set(key, startedMs);
    return { started: timeOf(startedMs), completed: isDone ? timeOf(nowMs) : null };
  }

  /** NOTE: a client merges the steps of several builds by their digests. */
  #digest(key: string): string {
    return `sha256:${sha256Hex(`${this.#ref} ${key}`)}`;
  }
}

/** Warnings belong to this step. */
export const dockerfileStep = '[internal] load build definition';

/** The details are sent in a header. */
const sourceCharsMax = 24_000;
