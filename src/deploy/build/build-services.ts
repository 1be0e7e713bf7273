import { PassThrough, Readable } from 'node:stream';
import type { Project } from '../../model/project.ts';
import { imageNameOf } from '../../model/services/names.ts';
import type { Access } from '../access.ts';
import type { DeployEvent, Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { usage } from './build-values.ts';
import { buildVariablesOf } from './build-variables.ts';
import { contextServices } from '../../model/services/borrowed.ts';
import { withBuiltBases, withContexts } from './built-bases.ts';
import { daemonPlatform } from './host-platform.ts';
import { runBuild } from './run-build.ts';
import { type BuildFlags, buildInputOf } from './service-build.ts';
import { locatedError } from '../project-error.ts';

export const noBuildFlags: BuildFlags = { args: [], ssh: [], noCache: false, pull: false, check: false };

/**
 * Builds the images of services concurrently; an image that uses another one waits for it. If
 * one fails, the others are finished. A caller that stops reading ends them all.
 */
export async function* buildServices(
  loaded: LoadedProject,
  { names, flags = noBuildFlags }: { readonly names: readonly string[]; readonly flags?: BuildFlags },
  access: Access,
): Reporting {
  const { environment, secretEnvironments, files } = loaded;
  const { cwd, env, buildsMax = Infinity, proxyVariables } = loaded.source;
  const { project } = withBuiltBases(loaded, { names, args: flags.args }).deployment;
  const all = withContexts(project, names);
  for (const name of all) refuseCircle(project, [name]);
  const imageOf = (name: string): string => imageNameOf(project, name);
  const platform = await daemonPlatform(access.client);
  const events = new PassThrough({ objectMode: true });
  const end = new AbortController();
  const signal = AbortSignal.any([end.signal, access.signal ?? end.signal]);
  const running = new Set<Promise<void>>();
  const buildOne = async (name: string): Promise<void> => {
    const service = project.services[name];
    if (service?.build === undefined) return;
    await Promise.all(contextServices(project, name).map(start));
    const { args, secrets, withheld } = buildVariablesOf(service, loaded.source.variables);
    if (withheld.length > 0)
      events.write({
        kind: 'warning',
        message:
          `the build of ${name} gets no value for ARG ${withheld.join(', ')}, because an image shows its arguments, ` +
          'and these are secrets or look like passwords. ' +
          `If one is not: flotilla env set ${project.name} --public KEY=VALUE`,
      } satisfies DeployEvent);
    const unmarked = Object.entries(loaded.source.variables ?? {}).flatMap(([key, one]) =>
      Object.hasOwn(args, key) && one.isPublic !== true ? key : [],
    );
    if (unmarked.length > 0)
      events.write({
        kind: 'warning',
        message:
          `everybody who gets the image of ${name} can read its ARG ${unmarked.join(', ')}. To keep a value out: ` +
          `flotilla env set ${project.name} --secret KEY=VALUE; to allow it, give --public instead`,
      } satisfies DeployEvent);
    const input = buildInputOf({
      secrets,
      project,
      name,
      service,
      build: { ...service.build, args: { ...proxyVariables, ...args, ...service.build.args } },
      environment,
      secretEnvironments,
      cwd,
      flags,
      imageOf,
      host: platform,
    });
    const host = { ...access, signal, cwd, env, service: name, stdin: Readable.from([]) };
    while (running.size >= buildsMax) await Promise.race(running).catch(() => undefined);
    const build: Promise<void> = (async () => {
      for await (const event of runBuild(input, host)) events.write(event);
    })().finally(() => running.delete(build));
    running.add(build);
    await build;
  };
  const builds = new Map<string, Promise<void>>();
  const start = (name: string): Promise<void> => {
    const build = builds.get(name) ?? buildOne(name);
    builds.set(name, build);
    return build;
  };
  const results = Promise.allSettled(all.map(start)).finally(() => events.end());
  try {
    yield* events as AsyncIterable<DeployEvent>;
  } finally {
    end.abort();
    await results;
  }
  const failed = (await results).find((one) => one.status === 'rejected');
  if (failed !== undefined) throw locatedError(failed.reason, files);
  if (!flags.check) yield { kind: 'built', images: all.map(imageOf) };
}

/** Errors: CLI_USAGE if services depend on each other's images in a cycle. */
function refuseCircle(project: Project, path: readonly string[]): void {
  for (const next of contextServices(project, path.at(-1) ?? '')) {
    if (path.includes(next))
      throw usage(
        `the builds of ${[...path, next].join(' → ')} depend on each other in a cycle: see ` +
          'additional_contexts',
      );
    refuseCircle(project, [...path, next]);
  }
}
