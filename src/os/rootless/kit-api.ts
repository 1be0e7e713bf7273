import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { AppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { isRecord, numberIn, parseTrustedJson, recordIn, textIn } from '../../base/record.ts';
import { realClock } from '../real-clock.ts';

/** `proto`: `tcp4`, `tcp6`, `udp4` or `udp6`. The parent is the host. */
export type KitPort = { readonly proto: string; readonly parentIP: string; readonly parentPort: number };

/** The ports that RootlessKit forwards. Source: its pkg/api/openapi.yaml. Errors: OS_ROOTLESSKIT. */
export type KitApi = {
  readonly list: () => Promise<readonly (KitPort & { readonly id: number })[]>;
  /** Out: the ID, or why the port can't be opened, in the words of Go's library. */
  readonly add: (port: KitPort, childIP: string) => Promise<number | string>;
  readonly remove: (id: number) => Promise<void>;
};

const answerMsMax = 60_000;

export function kitApi(stateDir: string): KitApi {
  const socketPath = `${stateDir}/api.sock`;
  return {
    list: async () => {
      const { body } = await call(socketPath, 'GET /v1/ports');
      return (Array.isArray(body) ? body : []).filter(isRecord).map((one) => {
        const spec = recordIn(one, 'spec') ?? {};
        const [proto, parentIP] = [textIn(spec, 'proto'), textIn(spec, 'parentIP')];
        return { id: numberIn(one, 'id'), proto, parentIP, parentPort: numberIn(spec, 'parentPort') };
      });
    },
    add: async (port, childIP) => {
      const spec = { ...port, childIP, childPort: port.parentPort };
      const { status, body } = await call(socketPath, 'POST /v1/ports', JSON.stringify(spec));
      const answer = isRecord(body) ? body : {};
      return status === 201 ? numberIn(answer, 'id') : textIn(answer, 'message') || `status ${status}`;
    },
    // It forgets the port even if it reports an error.
    remove: async (id) => {
      await call(socketPath, `DELETE /v1/ports/${id}`);
    },
  };
}

function call(
  socketPath: string,
  line: string,
  body?: string,
): Promise<{ readonly status: number; readonly body: unknown }> {
  const [method, path] = line.split(' ');
  return new Promise((resolve, reject) => {
    const fail = (cause: unknown): void =>
      reject(
        new AppError({
          code: 'OS_ROOTLESSKIT',
          message: `RootlessKit does not answer at ${socketPath}: ${String(cause)}`,
          hint: 'run flotilla rootless stop; the next command starts everything again',
          cause,
        }),
      );
    request({ socketPath, method, path, signal: timeout(realClock, answerMsMax) }, (response) => {
      text(response).then(
        (all) => resolve({ status: response.statusCode ?? 0, body: parseTrustedJson(all) }),
        fail,
      );
    })
      .on('error', fail)
      .end(body);
  });
}
