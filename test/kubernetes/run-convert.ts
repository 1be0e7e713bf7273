import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { isAppError } from '../../src/base/app-error.ts';
import { runCompose } from '../../src/cli/compose/program.ts';
import { ExitWith } from '../../src/cli/context.ts';

/** Runs `flotilla compose ARGS` in this process, without a daemon. */
export async function compose(cwd: string, args: readonly string[], env = {}) {
  const result = { stdout: '', stderr: '', error: '' };
  const stream = (name: 'stdout' | 'stderr') => ({
    isTty: false,
    write: (text) => void (result[name] += String(text)),
    columns: () => 200,
    rows: () => 24,
  });
  const daemon = async (): Promise<never> => {
    throw new Error('the conversion needs no daemon');
  };
  await runCompose(args, {
    env,
    cwd,
    out: stream('stdout'),
    err: stream('stderr'),
    daemon,
    daemonIfRunning: async () => null,
    onInterrupt: () => () => undefined,
    stdin: process.stdin,
    nowMs: () => 0,
    messages: { isJson: false, isColoured: false },
  }).catch((error: unknown) => {
    if (!isAppError(error) && !(error instanceof ExitWith)) throw error;
    result.error = isAppError(error) ? `${error.code}: ${error.message}` : `exit ${error.exitCode}`;
  });
  return result;
}

/** The files in the order in which kubectl applies them, read as YAML 1.1, as Kubernetes does. */
export function manifestsIn(dir: string) {
  return (existsSync(dir) ? readdirSync(dir).sort() : []).map((file) => {
    const text = readFileSync(join(dir, file), 'utf8');
    return { file, text, object: parse(text, { version: '1.1' }) };
  });
}

/** References to what is not among the objects, which an API server doesn't check. */
export function unresolved(objects): string[] {
  const missing: string[] = [];
  const need = (kind, name, fits: (one) => boolean = () => true) => {
    if (!objects.some((one) => one.kind === kind && one.metadata.name === name && fits(one)))
      missing.push(`${kind} ${name}`);
  };
  const pods = objects.flatMap(({ spec }) => (spec?.jobTemplate?.spec ?? spec)?.template ?? []);
  const select = (labels) => {
    const pairs = Object.entries(labels);
    if (!pods.some((pod) => pairs.every(([key, value]) => pod.metadata.labels[key] === value)))
      missing.push(`pods with ${JSON.stringify(labels)}`);
  };
  const hasKeys = (items) => (one) =>
    items.every(({ key }) => key in { ...one.data, ...one.binaryData });
  for (const { spec } of pods) {
    for (const { secret, configMap, persistentVolumeClaim: claim } of spec.volumes ?? []) {
      if (secret) need('Secret', secret.secretName, hasKeys(secret.items));
      if (configMap) need('ConfigMap', configMap.name, hasKeys(configMap.items));
      if (claim) need('PersistentVolumeClaim', claim.claimName);
    }
    for (const { valueFrom } of [...spec.containers, ...(spec.initContainers ?? [])].flatMap(
      (one) => one.env ?? [],
    ))
      if (valueFrom) need('Secret', valueFrom.secretKeyRef.name, hasKeys([valueFrom.secretKeyRef]));
    if (spec.serviceAccountName) need('ServiceAccount', spec.serviceAccountName);
    if (spec.runtimeClassName) need('RuntimeClass', spec.runtimeClassName);
    for (const { args } of (spec.initContainers ?? []).filter((one) => one.command?.[0] === 'kubectl')) {
      const [kind, name] = args[1].split('/');
      if (kind === 'pod') select(Object.fromEntries([args[2].split('=').slice(1)]));
      else need(objects.find((one) => one.kind.toLowerCase() === kind)?.kind, name);
    }
  }
  for (const { kind, metadata, spec = {}, roleRef, subjects = [] } of objects) {
    if (kind !== 'Namespace') need('Namespace', metadata.namespace);
    if (spec.selector) select(spec.selector.matchLabels ?? spec.selector);
    if (spec.serviceName) need('Service', spec.serviceName);
    for (const one of [spec.scaleTargetRef, roleRef, ...subjects].filter(Boolean))
      need(one.kind, one.name);
    const peers = [...(spec.ingress ?? []), ...(spec.egress ?? [])].flatMap(
      (one) => one.from ?? one.to ?? [],
    );
    for (const { podSelector } of [spec, ...peers]) if (podSelector) select(podSelector.matchLabels);
    for (const { secretName } of spec.tls ?? []) if (secretName) need('Secret', secretName);
    for (const { service } of (spec.rules ?? []).flatMap((one) =>
      one.http.paths.map((path) => path.backend),
    ))
      need('Service', service.name, (one) =>
        one.spec.ports.some(({ port }) => port === service.port.number),
      );
  }
  return [...new Set(missing)];
}

const pem = (type: string) => `-----BEGIN ${type}-----\nAAAA\n-----END ${type}-----\n`;

export const everyKind = {
  file: join(import.meta.dirname, 'every-kind.yaml'),
  env: { PASSWORD: 'hunter2', PEM: pem('CERTIFICATE') + pem('PRIVATE KEY') },
};
