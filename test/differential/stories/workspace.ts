import { parse, stringify } from 'yaml';
import type { Step } from '../steps.ts';
import { repository } from './registry.ts';

/** The files of one directory. `model` and `override` are compose files without what `filesOf` adds. */
export type Checkout = {
  readonly model: any;
  readonly override: any;
  readonly files: Record<string, string>;
  /** The files that `chmod` has named. */
  readonly modes: Record<string, string>;
};

/** All that the edits of a story have made so far. */
export type Workspace = {
  readonly cwd: string;
  readonly checkouts: Readonly<Record<string, Checkout>>;
  /** The version that the tag `latest` has in the registry. */
  readonly tag: string;
};

const firstFiles = {
  'src/version': '1',
  'slow/Dockerfile': `FROM ${repository}:1\nRUN sleep 999\n`,
  'bind/version': '1',
  'file.txt': '1',
  'token.txt': '1',
  'settings.txt': '1',
  'vars.env': 'FROM_FILE=1',
  '.env': 'DOTENV=1',
  'typo.env': 'DOTENV="1\nCOMPOSE_PROJECT_NAME=other',
};

export const emptyWorkspace: Workspace = {
  cwd: 'app',
  checkouts: { app: { model: { services: {} }, override: {}, files: firstFiles, modes: {} } },
  tag: '1',
};

/** The output of `stack config`, made in a directory that is not named like the stack. */
export const mergedFile = 'merged.yaml';

/** In a command, this word stands for the image that the last `note-image` has seen. */
export const notedImage = 'NOTED';

export function isEdit(step: Step): boolean {
  return /^(?:set|unset|declare|override|move|write|tag|cd|listen|chmod|close) /.test(step);
}

export function checkoutOf({ checkouts, cwd }: Workspace): Checkout {
  return checkouts[cwd];
}

export function projectOf({ cwd }: Workspace): string {
  return cwd.replace(/.*\//, '');
}

/** An edit of a service that doesn't exist changes nothing, so a story stays valid without any of its steps. */
export function edited(before: Workspace, step: Step): Workspace {
  if (!isEdit(step)) return before;
  const [verb, target, ...rest] = step.split(' ');
  const value = rest.join(' ');
  if (verb === 'tag') return { ...before, tag: target };
  const cwd = verb === 'cd' ? target : before.cwd;
  const checkout = structuredClone(before.checkouts[cwd] ?? checkoutOf(before));
  const { model, override, files, modes } = checkout;
  const path = target.split('.');
  const exists = path[0] in model.services;
  if (verb === 'write') files[target] = value;
  if (verb === 'chmod') modes[value] = target;
  if (verb === 'declare') setAt(model, path, parse(value));
  if (verb === 'override') setAt(override, path, parse(value));
  if (verb === 'set' && (exists || path.length === 1)) setAt(model.services, path, parse(value));
  if (verb === 'unset' && exists) setAt(model.services, path, undefined);
  if (verb === 'move' && exists) {
    model.services[value] = model.services[target];
    delete model.services[target];
  }
  return { ...before, cwd, checkouts: { ...before.checkouts, [cwd]: checkout } };
}

function setAt(object: any, [key, ...rest]: readonly string[], value: unknown): void {
  if (rest.length > 0) setAt((object[key] ??= {}), rest, value);
  else if (value === undefined) delete object[key];
  else object[key] = value;
}

/** The texts of a directory, by their paths. */
export function filesOf({ model, override, files }: Checkout): Record<string, string> {
  const names = Object.keys(model.services);
  const services = Object.fromEntries(names.map((name) => [name, completed(name, model.services)]));
  const used = (key: string, all: Record<string, object>): object => {
    const text = JSON.stringify(Object.values(services).map((one) => one[key]));
    const declared = Object.entries(all).filter(([name]) => new RegExp(`"${name}[":]`).test(text));
    const entries = declared.map(([name, one]) => {
      const own = model[key]?.[name];
      return [name, own?.external === true ? own : { ...one, ...own }];
    });
    return entries.length === 0 ? {} : { [key]: Object.fromEntries(entries) };
  };
  const overridden = Object.entries(override).filter(([name]) => names.includes(name));
  const copied = files['src/version'] === 'unbuildable' ? 'missing' : 'version';
  return {
    ...files,
    'src/Dockerfile': `FROM ${repository}:1\nARG BUILT=1\nENV BUILT=$BUILT\nCOPY ${copied} /src/version\n`,
    'compose.yaml': stringify({
      services,
      ...used('volumes', { data: {}, store: {} }),
      ...used('networks', { front: {}, back: {}, host: { external: true } }),
      ...used('secrets', { token: { file: './token.txt' } }),
      ...used('configs', { settings: { file: './settings.txt' } }),
    }),
    ...(overridden.length === 0
      ? {}
      : { 'compose.override.yaml': stringify({ services: Object.fromEntries(overridden) }) }),
  };
}

const quickCheck = {
  test: ['CMD', 'test', '-e', '/tmp/well'],
  interval: '6s',
  retries: 1,
  start_period: '1s',
  start_interval: '200ms',
};

/** Writes out the short forms of `image` and `healthcheck`, and drops references to missing or inactive services. */
function completed(name: string, services: any): any {
  const { image, healthcheck, environment, depends_on, network_mode, volumes_from, ...rest } =
    services[name];
  const isThere = (reference: string): boolean => {
    const other = services[reference.replace('service:', '')];
    // A renamed service may have taken the name that it refers to.
    if (other === services[name]) return false;
    return other !== undefined && (other.profiles === undefined || rest.profiles !== undefined);
  };
  const isOnHost = network_mode === 'host' || rest.networks?.[0] === 'host';
  const shared = network_mode && isThere(network_mode) ? network_mode : undefined;
  return {
    image: image === undefined ? undefined : `${repository}:${image}`,
    // In a shared network, each service needs a port of its own.
    environment: {
      NAME: name,
      VERSION: 1,
      PORT: isOnHost ? 8084 : shared && 1000 + name.charCodeAt(0) + name.length,
      FURTHER_PORT: rest.ports?.includes('8084:8084') ? 8084 : undefined,
      ...environment,
    },
    healthcheck: healthcheck && { ...quickCheck, ...healthcheck },
    depends_on: Array.isArray(depends_on)
      ? depends_on.filter(isThere)
      : depends_on && Object.fromEntries(Object.entries(depends_on).filter(([other]) => isThere(other))),
    network_mode: network_mode === 'host' ? 'host' : shared,
    volumes_from: volumes_from?.filter(isThere),
    ...rest,
  };
}

/** The services that this one needs, directly. */
export function needsOf({ depends_on = [], network_mode, volumes_from = [] }: any): string[] {
  const named = Array.isArray(depends_on) ? depends_on : Object.keys(depends_on);
  return [...named, ...volumes_from, ...(/(?<=^service:).*/.exec(network_mode ?? '') ?? [])];
}

/** Whether these words ask for a version that can't be built, pulled or run. */
export function isBroken(text: string): boolean {
  return /crash|sick|unbuildable|missing|denied|0-999/.test(text);
}

export function hasBrokenVersion(workspace: Workspace): boolean {
  return isBroken(JSON.stringify([checkoutOf(workspace), workspace.tag]));
}
