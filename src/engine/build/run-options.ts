import type { RunStep, TreeSource } from '../../model/build-plan.ts';
import type { BuildNetwork, BuildParts, BuildRequest } from './build-context.ts';
import type { CacheMounts } from './cache-mounts.ts';
import type { Chain } from './chain.ts';
import type { FileProcess } from './file-process.ts';
import type { SpaceGuard } from './space-guard.ts';

export type StepSource = { readonly root: string } | { readonly tree: string };

export type RunOptions = BuildParts & {
  readonly request: BuildRequest;
  readonly files: FileProcess;
  readonly network: BuildNetwork;
  readonly caches: CacheMounts;
  readonly space: SpaceGuard;
  readonly step: RunStep;
  /** The number of the step, for progress events. */
  readonly id: number;
  readonly chain: Chain;
  readonly dirs: (chain: Chain) => readonly string[];
  /** Returns the files for a mount: a separate directory, or the name of a tree that contains them. */
  readonly sourceOf: (source: TreeSource) => Promise<StepSource>;
  /** Returns a digest of the files of a mount. */
  readonly digestOf: (source: TreeSource, path: string) => Promise<string>;
};
