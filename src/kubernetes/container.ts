import type { JsonRecord } from '../base/record.ts';
import type { Hook, Service } from '../model/project.ts';
import { capabilityOf, imageNameOf } from '../model/services/names.ts';
import { type Conversion, type Path, secondsOf, unlessEmpty, type Workload } from './conversion.ts';
import { literal, variablesOf } from './variables.ts';

/** The container of a service, without its mounts and ports. */
export function containerOf(conversion: Conversion, workload: Workload): JsonRecord {
  const { service, name, key } = workload;
  return {
    name,
    image: imageNameOf(conversion.project, key),
    imagePullPolicy: pullPolicyOf(workload),
    ...commandLine(workload),
    workingDir: service.working_dir,
    env: variablesOf(conversion, workload, { added: {}, path: [] }),
    stdin: service.stdin_open,
    tty: service.tty,
    resources: resourcesOf(workload),
    securityContext: securityOf(workload, service, []),
    lifecycle: unlessEmpty({ postStart: hookOf(service.post_start), preStop: hookOf(service.pre_stop) }),
    ...probesOf(workload),
  };
}

/** An init container for each step of `pre_start`. */
export function stepsOf(conversion: Conversion, workload: Workload): JsonRecord[] {
  const { service, key, name, list } = workload;
  return (service.pre_start ?? []).map((step, index) => {
    const path = ['pre_start', index];
    if (step.per_replica !== true) list(path, 'the step runs in every pod, not once');
    // The service's user and restrictions may not suit another image.
    const { user, read_only, cap_drop, ...common } = service;
    const own = step.image === undefined ? { user, read_only, cap_drop } : {};
    const isBuilt = conversion.project.services[step.image ?? '']?.build !== undefined;
    return {
      name: `${name}-step-${index + 1}`,
      image:
        step.image === undefined || isBuilt
          ? imageNameOf(conversion.project, step.image ?? key)
          : step.image,
      args: step.command?.map(literal),
      workingDir: step.working_dir ?? service.working_dir,
      env: variablesOf(conversion, workload, { added: step.environment ?? {}, path }),
      securityContext: securityOf(workload, { ...common, ...own, privileged: undefined, ...step }, path),
    };
  });
}

function commandLine({ service: { entrypoint, command }, list }: Workload): JsonRecord {
  const args = unlessEmpty((command ?? []).map(literal));
  if (entrypoint === null) return { args };
  if (entrypoint.join('') !== '') return { command: entrypoint.map(literal), args };
  if (args === undefined)
    list(['entrypoint'], "the image's entrypoint can only be cleared with a `command`");
  return { command: args };
}

const pullPolicies = new Map([
  ['always', 'Always'],
  ['never', 'Never'],
  ['missing', 'IfNotPresent'],
  ['if_not_present', 'IfNotPresent'],
]);

function pullPolicyOf({ service, list }: Workload): string | undefined {
  const policy = pullPolicies.get(service.pull_policy ?? 'missing');
  if (policy === undefined)
    list(['pull_policy'], 'a node pulls always, never, or if the image is missing');
  return service.pull_policy === undefined ? undefined : policy;
}

export function cpuQuantity(cpus: number): string {
  return `${Math.max(1, Math.round(cpus * 1000))}m`;
}

export function byteQuantity(bytes: number): string {
  return bytes % 2 ** 20 === 0 ? `${bytes / 2 ** 20}Mi` : String(Math.ceil(bytes));
}

function resourcesOf({ service, list }: Workload): JsonRecord | undefined {
  const { limits, reservations } = service.deploy?.resources ?? {};
  const first = (...values: unknown[]): number | undefined => values.map(Number).find((one) => one > 0);
  const [cpuMax, memoryMax] = [
    first(limits?.cpus, service.cpus),
    first(limits?.memory, service.mem_limit),
  ];
  const [cpu, memory] = [
    first(reservations?.cpus),
    first(reservations?.memory, service.mem_reservation),
  ];
  if ((cpu ?? 0) > (cpuMax ?? Infinity) || (memory ?? 0) > (memoryMax ?? Infinity))
    list(['deploy', 'resources', 'reservations'], 'a reservation is lowered to its limit');
  const amounts = (cpus: number | undefined, bytes: number | undefined): JsonRecord | undefined =>
    unlessEmpty({
      cpu: cpus && cpuQuantity(Math.min(cpus, cpuMax ?? cpus)),
      memory: bytes && byteQuantity(Math.min(bytes, memoryMax ?? bytes)),
    });
  return unlessEmpty({ limits: amounts(cpuMax, memoryMax), requests: amounts(cpu, memory) });
}

/** undefined for a name, which only the image can resolve. */
export function idOf(text: string): number | undefined {
  if (text === 'root') return 0;
  return /^\d+$/.test(text) && Number(text) < 2 ** 31 ? Number(text) : undefined;
}

type Rights = {
  readonly [key in 'user' | 'privileged' | 'read_only' | 'cap_add' | 'cap_drop']?:
    | Service[key]
    | undefined;
};

function securityOf(workload: Workload, rights: Rights, path: Path): JsonRecord | undefined {
  const { list } = workload;
  const { user = '', privileged } = rights;
  const parts = user.split(':');
  if (parts.some((one) => one !== '' && idOf(one) === undefined))
    list(
      [...path, 'user'],
      "Kubernetes takes only numbers: instead of a name, the image's user or group applies",
    );
  const capabilities = (names: readonly string[] = []): string[] | undefined =>
    unlessEmpty(names.map(capabilityOf));
  return unlessEmpty({
    runAsUser: idOf(parts[0] ?? ''),
    runAsGroup: idOf(parts[1] ?? ''),
    privileged,
    readOnlyRootFilesystem: rights.read_only,
    capabilities: unlessEmpty({
      add: capabilities(rights.cap_add),
      drop: capabilities(rights.cap_drop),
    }),
    ...securityOptions(workload, privileged === true),
  });
}

function securityOptions({ service, list }: Workload, isPrivileged: boolean): JsonRecord {
  const fields: Record<string, unknown> = {};
  for (const [index, option] of (service.security_opt ?? []).entries()) {
    if (/^no-new-privileges(?:[:=]true)?$/.test(option) && !isPrivileged)
      fields['allowPrivilegeEscalation'] = false;
    else if (/^seccomp[:=]unconfined$/.test(option)) fields['seccompProfile'] = { type: 'Unconfined' };
    else if (/^apparmor[:=]unconfined$/.test(option)) fields['appArmorProfile'] = { type: 'Unconfined' };
    else list(['security_opt', index], 'this option has no equivalent in this container');
  }
  return fields;
}

/** A container has one hook of each kind, so a shell runs several. */
function hookOf(hooks: readonly Hook[] = []): JsonRecord | undefined {
  const commands = hooks.map((one) => one.command ?? []).filter((one) => one.length > 0);
  if (commands.length === 0) return undefined;
  const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;
  const script = commands.map((words) => words.map(quoted).join(' ')).join(' && ');
  return { exec: { command: commands.length === 1 ? commands[0] : ['/bin/sh', '-c', script] } };
}

/** The command of the health check in the file; empty if there is none. */
export function healthCommandOf({ healthcheck }: Service): readonly string[] {
  const [form, ...words] = healthcheck?.test ?? [];
  if (healthcheck?.disable === true || form === 'NONE' || words.length === 0) return [];
  return form === 'CMD-SHELL' ? ['/bin/sh', '-c', words.join(' ')] : words;
}

/** Source: the defaults of Docker's HEALTHCHECK, which a zero stands for, too. */
function probesOf({ service, list }: Workload): JsonRecord {
  const { healthcheck: check } = service;
  const command = healthCommandOf(service).map(literal);
  if (check === undefined) return {};
  if (command.length === 0) {
    if (check.disable !== true && check.test?.[0] !== 'NONE')
      list(['healthcheck'], "Kubernetes ignores the image's HEALTHCHECK: add `test`");
    return {};
  }
  const [periodSeconds, failureThreshold] = [secondsOf(check.interval) || 30, check.retries || 3];
  const timeoutSeconds = secondsOf(check.timeout) || 30;
  const probe = { exec: { command }, periodSeconds, timeoutSeconds, failureThreshold };
  const startSeconds = (secondsOf(check.start_period) ?? 0) + periodSeconds * failureThreshold;
  const everySeconds = secondsOf(check.start_interval) || Math.min(5, periodSeconds);
  const tries = Math.ceil(startSeconds / everySeconds) + 1;
  return {
    startupProbe: { ...probe, periodSeconds: everySeconds, failureThreshold: tries },
    readinessProbe: probe,
    livenessProbe: probe,
  };
}
