import { readFileSync } from 'node:fs';
import { Agent, type IncomingHttpHeaders, request } from 'node:http';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { parse } from 'yaml';
import { isRecord } from '../../src/base/record.ts';
import { bySpecificity, pathMatcher } from '../../src/wire/path-pattern.ts';
import { casesRoot, hasSets } from '../conformance/set.ts';

export type DockerAnswer = {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  readonly text: string;
  /** The parsed body; a list of values if it has several lines. */
  readonly json: any;
};

export type DockerClient = {
  /** `body`: bytes are sent as they are, other values as JSON. Fails if the response contradicts the description. */
  readonly send: (
    method: string,
    target: string,
    body?: unknown,
    headers?: Record<string, string>,
  ) => Promise<DockerAnswer>;
  /** Also fails for a status of 400 or more. Out: the parsed body. */
  readonly ok: (method: string, target: string, body?: unknown) => Promise<any>;
};

/** A client for Docker's API. Without the recorded set `engine`, it does not validate responses. */
export function dockerClient(
  socketPath: string,
  { isValidated = true, isKeptAlive = false } = {},
): DockerClient {
  const agent = isKeptAlive && new Agent({ keepAlive: true });
  const send: DockerClient['send'] = async (method, target, body, headers = {}) => {
    const isJson = body !== undefined && !(body instanceof Uint8Array);
    const answer = await new Promise<DockerAnswer>((resolve, reject) => {
      const all = { ...(isJson ? { 'content-type': 'application/json' } : {}), ...headers };
      request({ socketPath, method, path: target, headers: all, agent }, (response) => {
        response.toArray().then((chunks) => {
          const bytes = Buffer.concat(chunks);
          const text = bytes.toString();
          const values = response.headers['content-type'] === 'application/json' ? linesOf(text) : [];
          const json = values.length > 1 ? values : values[0];
          resolve({ status: response.statusCode ?? 0, headers: response.headers, bytes, text, json });
        }, reject);
      })
        .on('error', reject)
        .end(isJson ? JSON.stringify(body) : body);
    });
    if (isValidated && answer.json !== undefined)
      for (const value of linesOf(answer.text)) validateResponse(method, target, answer.status, value);
    return answer;
  };
  return {
    send,
    ok: async (method, target, body) => {
      const { status, text, json } = await send(method, target, body);
      if (status >= 400) throw new Error(`${method} ${target}: ${status} ${text}`);
      return json;
    },
  };
}

function linesOf(text: string): unknown[] {
  return text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));
}

/** The parameter `filters`, for a query. */
export function filters(given: Record<string, readonly string[]>): string {
  return `filters=${encodeURIComponent(JSON.stringify(given))}`;
}

let described: { readonly ajv: Ajv; readonly paths: Record<string, any> } | undefined;

/** Checks a response, or one value of a stream, against the description of version 1.51. */
export function validateResponse(method: string, target: string, status: number, value: unknown): void {
  if (!hasSets('engine')) return;
  described ??= readDescription();
  const { ajv, paths } = described;
  const path = target.replace(/^\/v[\d.]+|\?.*/g, '');
  const verb = method.toLowerCase();
  const pattern = Object.keys(paths)
    .sort(bySpecificity)
    .find((one) => verb in paths[one] && pathMatcher(one.replace('{name}', '{name...}'))(path));
  if (status < 400 && paths[pattern ?? '']?.[verb].responses[status]?.schema === undefined) return;
  const place = encodeURIComponent(pattern?.replaceAll('/', '~1') ?? '');
  const validate = ajv.getSchema(
    status >= 400
      ? 'api#/definitions/ErrorResponse'
      : `api#/paths/${place}/${verb}/responses/${status}/schema`,
  );
  if (validate?.(value) !== true)
    throw new Error(`${method} ${target} contradicts the API: ${ajv.errorsText(validate?.errors)}`);
}

function readDescription(): NonNullable<typeof described> {
  const { definitions, paths } = asJsonSchema(
    parse(readFileSync(join(casesRoot(), 'engine/api/v1.51.yaml'), 'utf8')),
  );
  // The description omits the states of a rollback, which Docker reports too.
  const { State } = definitions.Service.properties.UpdateStatus.properties;
  State.enum.push('rollback_started', 'rollback_paused', 'rollback_completed');
  const ajv = new Ajv({ strict: false, validateFormats: false, validateSchema: false, allErrors: true });
  return { ajv: ajv.addSchema({ definitions, paths }, 'api'), paths };
}

/** The description omits that these can be null, as they are in the recorded responses. */
const alsoNull = ['MemorySwappiness', 'ExitCode'];

/** Docker writes null for empty lists and maps, and where the description says `x-nullable`. */
function asJsonSchema(value: unknown): any {
  if (Array.isArray(value)) return value.map(asJsonSchema);
  if (!isRecord(value)) return value;
  const { example: _, ...rest } = value;
  const schema = Object.fromEntries(
    Object.entries(rest).map(([key, one]) => [
      key,
      alsoNull.includes(key) ? { if: { type: 'null' }, else: asJsonSchema(one) } : asJsonSchema(one),
    ]),
  );
  const isNullable =
    value['x-nullable'] === true || value['type'] === 'array' || 'additionalProperties' in value;
  return isNullable ? { if: { type: 'null' }, else: schema } : schema;
}
