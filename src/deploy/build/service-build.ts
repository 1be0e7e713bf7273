import { isAbsolute, join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { type Platform, plainPlatform, platformName, readPlatform } from '../../base/platform.ts';
import { composeVersion } from '../../base/version.ts';
import { sourceKind } from '../../dockerfile/source-kind.ts';
import type { Build, Project, Service } from '../../model/project.ts';
import { buildArgs, bytesOf, readSecretFile, sshSourcesOf, usage } from './build-values.ts';
import type { BuildInput } from './build-input.ts';
import { hostPlatform } from './host-platform.ts';
import type { BuildLimits } from '../../model/git.ts';

export type ServiceBuild = {
  readonly project: Project;
  readonly name: string;
  readonly service: Service;
  readonly build: Build;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly secretEnvironments?: ReadonlyMap<string, ReadonlyMap<string, string>>;
  /** Beside those of `build`, in base64. */
  readonly secrets?: Readonly<Record<string, string>>;
  readonly cwd: string;
  /** The flags of the command take precedence over the compose file. */
  readonly flags: BuildFlags;
  /** The platform of the daemon; by default that of this machine. */
  readonly host?: Platform;
  /** The image names of services that are built before this one. */
  readonly imageOf: (service: string) => string;
};

export type BuildFlags = {
  readonly args: readonly string[];
  readonly ssh: readonly string[];
  readonly noCache: boolean;
  readonly pull: boolean;
  readonly check: boolean;
  readonly resources?: BuildLimits;
};

/** Converts `build:` of a service to a build. Errors: CLI_USAGE for invalid values. */
export function buildInputOf(of: ServiceBuild): BuildInput {
  const { build, service, environment, flags, cwd } = of;
  if (build.privileged === true || build.entitlements?.includes('security.insecure') === true)
    throw new AppError({
      code: 'ENGINE_BUILD_NOT_ALLOWED',
      message:
        `service ${of.name}: security.insecure is not allowed: builds have the privileges of an ` +
        'ordinary container',
      hint: 'remove `privileged` and the entitlement below `build`',
    });
  const context = build.context ?? '.';
  const isFolder = sourceKind(context) === 'path';
  const dockerfile = build.dockerfile ?? null;
  const platform = platformOf(service, build, of.host ?? hostPlatform);
  const { sshSockets, sshKeys } = sshSourcesOf([...(build.ssh ?? []), ...flags.ssh], {
    env: environment,
    cwd,
  });
  return {
    context,
    dockerfile:
      dockerfile === null || build.dockerfile_inline !== undefined
        ? null
        : isFolder && !isAbsolute(dockerfile)
          ? join(context, dockerfile)
          : dockerfile,
    inline: build.dockerfile_inline ?? null,
    contexts: Object.fromEntries(
      Object.entries(build.additional_contexts ?? {}).map(([key, value]) => [
        key,
        value.startsWith('service:')
          ? `built-image://${of.imageOf(value.slice('service:'.length))}`
          : value,
      ]),
    ),
    sshKeys,
    cache: { from: build.cache_from ?? [], to: build.cache_to ?? [] },
    settings: {
      references: [of.imageOf(of.name), ...(build.tags ?? [])],
      args: { ...argsOf(build), ...buildArgs(flags.args, environment) },
      labels: {
        ...build.labels,
        'com.docker.compose.project': of.project.name,
        'com.docker.compose.service': of.name,
        'com.docker.compose.version': composeVersion,
      },
      network: networkOf(build.network),
      noCache: flags.noCache || build.no_cache === true,
      noCacheStages: build.no_cache_filter ?? [],
      pull: flags.pull || build.pull === true,
      check: flags.check,
      ...(flags.resources === undefined ? {} : { resources: flags.resources }),
      extraHosts: (build.extra_hosts ?? []).map((one) => ({
        name: one.slice(0, one.indexOf('=')),
        ip: one.slice(one.indexOf('=') + 1),
      })),
      allowsHostNetwork: build.entitlements?.includes('network.host') === true,
      secrets: { ...of.secrets, ...secretsOf(of, cwd) },
      sshSockets,
      ulimits: Object.entries(build.ulimits ?? {}).map(([name, limit]) => ({
        name,
        soft: typeof limit === 'number' ? limit : (limit.soft ?? 0),
        hard: typeof limit === 'number' ? limit : (limit.hard ?? 0),
      })),
      ...(build.target === undefined ? {} : { target: build.target }),
      ...(platform === undefined ? {} : { platform }),
      ...(build.shm_size === undefined
        ? {}
        : { shmSizeBytes: bytesOf('build.shm_size', String(build.shm_size)) }),
    },
  };
}

export function argsOf({ args }: Build): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(args ?? {}).flatMap(([name, value]) => (value === null ? [] : [[name, value]])),
  );
}

/**
 * NOTE: an image has one platform here: that of the service; otherwise the daemon's, or the first if this one
 * is not listed.
 */
function platformOf(service: Service, { platforms = [] }: Build, host: Platform): string | undefined {
  const isHost = (text: string): boolean => {
    const platform = readPlatform(text, host);
    return platform.ok && platformName(plainPlatform(platform.value)) === platformName(host);
  };
  return service.platform ?? platforms.find(isHost) ?? platforms[0];
}

function networkOf(mode: string | undefined): 'default' | 'none' | 'host' {
  if (mode === undefined || mode === 'default') return 'default';
  if (mode === 'none' || mode === 'host') return mode;
  throw usage(`build.network: ${mode} is not supported: use default, none or host`);
}

/** By the name that the Dockerfile uses: `target` if it is set, otherwise the key of the secret. */
function secretsOf(
  { build, project, environment, secretEnvironments }: ServiceBuild,
  cwd: string,
): Readonly<Record<string, string>> {
  return Object.fromEntries(
    (build.secrets ?? []).map(({ source = '', target }) => {
      const id = target === undefined || target === '' ? source : target;
      const secret = project.secrets?.[source];
      if (secret?.environment !== undefined) {
        const value =
          secretEnvironments?.get(source)?.get(secret.environment) ?? environment[secret.environment];
        return [id, Buffer.from(value ?? '').toString('base64')];
      }
      if (secret?.file === undefined)
        throw usage(
          `the build secret ${source} has neither a file nor a variable: external secrets are not ` +
            'supported in builds',
        );
      return [id, readSecretFile(secret.file, { id, cwd })];
    }),
  );
}
