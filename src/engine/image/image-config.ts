import { AppError } from '../../base/app-error.ts';
import { digestProblem } from '../../base/image-reference.ts';
import type { ImageConfig } from '../../model/container.ts';
import {
  isRecord,
  namesIn,
  numberIn,
  recordIn,
  parseJson,
  textIn,
  textMapIn,
  textsIn,
} from '../../base/record.ts';
import type { JsonRecord } from '../../base/record.ts';

export type ImageDocument = {
  readonly os: string;
  readonly architecture: string;
  readonly variant: string;
  readonly createdMs: number;
  readonly diffIds: readonly string[];
  readonly config: ImageConfig;
};

/**
 * Parses an image's configuration in Docker's or OCI's format.
 * Source: OCI image-spec config.md; `Healthcheck` is Docker's, with times in nanoseconds.
 */
export function parseImageDocument(body: Uint8Array, name: string): ImageDocument {
  const value = parseJson(Buffer.from(body).toString('utf8'), "the image's configuration");
  if (!isRecord(value)) throw invalid(name, 'its configuration is not a JSON object');
  const rootfs = recordIn(value, 'rootfs');
  const diffIds = rootfs === null ? [] : textsIn(rootfs, 'diff_ids');
  if (diffIds.some((one) => digestProblem(one) !== undefined || !one.startsWith('sha256:')))
    throw invalid(name, 'its configuration lists a layer that is not a digest');
  const createdMs = Date.parse(textIn(value, 'created'));
  return {
    os: textIn(value, 'os') || 'linux',
    architecture: textIn(value, 'architecture'),
    variant: textIn(value, 'variant'),
    createdMs: Number.isFinite(createdMs) ? createdMs : 0,
    diffIds,
    config: configOf(recordIn(value, 'config') ?? {}),
  };
}

function configOf(value: JsonRecord): ImageConfig {
  return {
    user: textIn(value, 'User'),
    env: textsIn(value, 'Env'),
    entrypoint: wordsIn(value, 'Entrypoint'),
    cmd: wordsIn(value, 'Cmd'),
    workingDir: textIn(value, 'WorkingDir'),
    labels: textMapIn(value, 'Labels'),
    exposedPorts: namesIn(value, 'ExposedPorts'),
    volumes: namesIn(value, 'Volumes'),
    stopSignal: textIn(value, 'StopSignal'),
    healthcheck: healthcheckOf(recordIn(value, 'Healthcheck')),
  };
}

/** As in Docker, a string is a list with one item. */
function wordsIn(value: JsonRecord, key: string): readonly string[] {
  const text = textIn(value, key);
  return text === '' ? textsIn(value, key) : [text];
}

function healthcheckOf(value: JsonRecord | null): ImageConfig['healthcheck'] {
  if (value === null) return null;
  const milliseconds = (key: string): number => Math.round(numberIn(value, key) / 1e6);
  return {
    test: textsIn(value, 'Test'),
    intervalMs: milliseconds('Interval'),
    timeoutMs: milliseconds('Timeout'),
    startPeriodMs: milliseconds('StartPeriod'),
    startIntervalMs: milliseconds('StartInterval'),
    retries: numberIn(value, 'Retries'),
  };
}

function invalid(name: string, what: string): AppError {
  return new AppError({ code: 'ENGINE_IMAGE_INVALID', message: `${name} can't be used: ${what}` });
}
