import type { buildImage } from '../api/builds.ts';
import type { AppError } from '../base/app-error.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import type { ValueOf } from '../base/shape.ts';
import type { Plan } from '../model/plan.ts';
import type { ChangeEvent } from '../model/progress.ts';
import type { Project } from '../model/project.ts';
import type { BaseImages } from '../model/base-images.ts';

/** What a deployment reports, in the order in which it happens. Each event can be written as JSON. */
export type DeployEvent =
  /** A line for the log of a run. */
  | { readonly kind: 'note'; readonly text: string }
  /** The cluster has stored new secrets, whose names are in the text. */
  | { readonly kind: 'generated'; readonly text: string }
  /** The base images that the builds of a run get. */
  | { readonly kind: 'bases'; readonly bases: BaseImages }
  /** Warnings about the files. */
  | ({ readonly kind: 'diagnostics' } & FileDiagnostics)
  /** `files`: the paths of its compose files and env files; none if it comes from a revision. */
  | { readonly kind: 'loaded'; readonly project: Project; readonly files: readonly string[] }
  /** With a `question`, a user at a terminal gets the chance to stop the deployment. */
  | {
      readonly kind: 'warning';
      readonly message: string;
      readonly question?: string;
    }
  | BuildEvent
  /** Progress of a provider, of pushing a build cache, of copying built images to managers, and of the change. */
  | {
      readonly kind: 'progress';
      readonly step: 'provide' | 'pull' | 'push' | 'share' | 'change';
      readonly event: ChangeEvent;
    }
  /** A line of a test's container. */
  | { readonly kind: 'output'; readonly service: string; readonly text: string }
  | { readonly kind: 'plan'; readonly plan: Plan }
  /** The application is still unchanged. The change begins when the caller asks for the next event. */
  | { readonly kind: 'ready' };

/** Builds run concurrently. `service` is empty for a build without a project. */
export type BuildEvent =
  | { readonly kind: 'building'; readonly service: string }
  | {
      readonly kind: 'build-progress';
      readonly service: string;
      readonly event: BuildProgress;
      /** With the event `built`: the names of the image. */
      readonly references?: readonly string[];
    }
  /** The Dockerfile has warnings. */
  | { readonly kind: 'build-findings'; readonly service: string; readonly trace: BuildTrace }
  /** The other builds are finished before one of these errors is thrown. */
  | {
      readonly kind: 'build-failed';
      readonly service: string;
      readonly trace: BuildTrace;
      readonly error: AppError;
    }
  /** All builds of a project have succeeded. */
  | { readonly kind: 'built'; readonly images: readonly string[] };

/** Yields events, and returns a result. */
export type Reporting<Result = void> = AsyncGenerator<DeployEvent, Result, undefined>;

export type FileDiagnostics = {
  readonly diagnostics: readonly Diagnostic[];
  /** Path → text, of the files that they point to. */
  readonly sources: Readonly<Record<string, string>>;
};

export type BuildProgress = ValueOf<(typeof buildImage)['response']['shape']>;

/** What is needed to explain a failed build. */
export type BuildTrace = {
  readonly dockerfile: { readonly name: string; readonly text: string };
  readonly findings: readonly Extract<BuildProgress, { kind: 'finding' }>[];
  /** The failed step, and the last lines of its output. */
  readonly step: { readonly title: string; readonly output: readonly string[] } | null;
};

/** The result, without the events. */
export async function lastOf<T>(events: Reporting<T>): Promise<T> {
  let step = await events.next();
  while (step.done !== true) step = await events.next();
  return step.value;
}
