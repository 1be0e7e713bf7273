import type { InspectedContainer } from '../../api/inspected-container.ts';
import { isRecord } from '../../base/record.ts';
import type { AppOptions } from '../../model/app-options.ts';

// What viewers don't see. Compose files put variables into commands and options, too, so those are hidden as well.

export const hidden = '***';

/** `NAME=value` */
export function hideVariables(variables: readonly string[]): string[] {
  return variables.map((one) => one.replace(/=.*/s, `=${hidden}`));
}

export function hideValues<V>(values: Readonly<Record<string, V>>): Record<string, V | string> {
  return Object.fromEntries(
    Object.entries(values).map(([key, one]) => [key, one === null ? one : hidden]),
  );
}

/** Keeps the program, or the kind of a health check. */
export function hideArguments(words: readonly string[]): string[] {
  const [program, ...rest] = words;
  if (program === undefined) return [];
  return rest.length === 0 && !/[\s=]/.test(program)
    ? [program]
    : [/^[^\s=]*/.exec(program)?.[0] ?? '', hidden];
}

type Config = {
  readonly Env?: readonly string[] | undefined;
  readonly Entrypoint?: readonly string[] | null | undefined;
  readonly Cmd?: readonly string[] | null | undefined;
  readonly Healthcheck?: { readonly Test?: readonly string[] | undefined } | undefined;
};

/** Of a container or an image. */
export function hideInConfig<C extends Config>(config: C): C {
  const { Env, Entrypoint, Cmd, Healthcheck } = config;
  return {
    ...config,
    ...(Env && { Env: hideVariables(Env) }),
    ...(Entrypoint && { Entrypoint: hideArguments(Entrypoint) }),
    ...(Cmd && { Cmd: hideCommand(Cmd, Entrypoint) }),
    ...(Healthcheck?.Test && { Healthcheck: { ...Healthcheck, Test: hideArguments(Healthcheck.Test) } }),
  };
}

/** After an entrypoint, the first word is an argument, too. */
export function hideCommand(command: readonly string[], entrypoint: unknown): string[] {
  const isArguments = Array.isArray(entrypoint) && entrypoint.length > 0 && command.length > 0;
  return isArguments || command[0]?.startsWith('-') === true ? [hidden] : hideArguments(command);
}

export function hideInContainer(container: InspectedContainer): InspectedContainer {
  const { Args, Config, HostConfig, State } = container;
  const { Mounts, LogConfig } = HostConfig;
  const { Health } = State;
  return {
    ...container,
    Path: hideArguments([container.Path])[0] ?? '',
    Args: Args.length === 0 ? [] : [hidden],
    Config: hideInConfig(Config),
    HostConfig: {
      ...HostConfig,
      LogConfig: { ...LogConfig, Config: hideValues(LogConfig.Config) },
      ...(Mounts && {
        Mounts: Mounts.map((one) => (isRecord(one) ? { ...one, VolumeOptions: undefined } : one)),
      }),
    },
    State: {
      ...State,
      ...(Health && {
        Health: { ...Health, Log: Health.Log.map((one) => ({ ...one, Output: hidden })) },
      }),
    },
  };
}

/** Hides the commands among the options completely, because a line for a shell can begin with a variable. */
export function hideInOptions(options: AppOptions): AppOptions {
  const { buildCommand, startCommand, migrateCommand } = options;
  return {
    ...options,
    ...(buildCommand && { buildCommand: hidden }),
    ...(startCommand && { startCommand: hidden }),
    ...(migrateCommand && migrateCommand !== 'none' && { migrateCommand: hidden }),
  };
}

type Hider = (value: unknown) => unknown;

/** Hides the named keys of an object. */
function within(hiders: Readonly<Record<string, Hider>>): (value: unknown) => unknown {
  return (value) => {
    if (!isRecord(value)) return value;
    const hide = (key: string, one: unknown): unknown =>
      Object.hasOwn(hiders, key) ? hiders[key]?.(one) : one;
    return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, hide(key, one)]));
  };
}

function each(hide: (value: unknown) => unknown): Hider {
  return (all) => {
    if (Array.isArray(all)) return all.map(hide);
    return isRecord(all)
      ? Object.fromEntries(Object.entries(all).map(([key, one]) => [key, hide(one)]))
      : all;
  };
}

const values: Hider = (value) => (isRecord(value) ? hideValues(value) : value);
const words: Hider = (value) => (Array.isArray(value) ? hideArguments(value.map(String)) : value);
/** A definition doesn't tell whether its image has an entrypoint, so the first word may be an argument. */
const command: Hider = (value) => (Array.isArray(value) && value.length > 0 ? [hidden] : value);
const hooks = each(within({ command, environment: values }));
const volume = within({ driver_opts: values });
const data = each(within({ content: () => hidden, driver_opts: values }));

const service = within({
  environment: values,
  command,
  entrypoint: words,
  healthcheck: within({ test: words }),
  logging: within({ options: values }),
  build: within({
    args: values,
    dockerfile_inline: () => hidden,
    context: hideLogin,
    additional_contexts: each(hideLogin),
  }),
  provider: within({ options: () => ({}) }),
  pre_start: hooks,
  post_start: hooks,
  pre_stop: hooks,
});

function hideLogin(url: unknown): unknown {
  return typeof url === 'string' ? url.replace(/\/\/[^/]*@/, `//${hidden}@`) : url;
}

const project = within({
  services: each(service),
  volumes: each(volume),
  secrets: data,
  configs: data,
});

// NOTE: these three only replace texts by texts.
export const hideInService = <T>(spec: T): T => service(spec) as T;
export const hideInVolumes = <T>(volumes: T): T => each(volume)(volumes) as T;
export const hideInProject = <T>(model: T): T => project(model) as T;
