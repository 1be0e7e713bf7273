import { findCycles } from '../base/cycles.ts';
import {
  familiarText,
  parseImageName,
  parsePullReference,
  referenceText,
  familiarPullName,
} from '../base/image-reference.ts';
import { limits } from '../base/limits.ts';
import { nearestWord } from '../base/nearest.ts';
import { platformName, readPlatform } from '../base/platform.ts';
import type { Platform } from '../base/platform.ts';
import type { TreeSource } from '../model/build-plan.ts';
import type { Dockerfile, Instruction, Span, Stage, Token } from './ast.ts';
import { mountFrom } from './mount.ts';
import type { Report } from './report.ts';
import type { Fill } from './scope.ts';

/** A stage whose base is known. */
export type NamedStage = {
  readonly index: number;
  readonly name: string;
  readonly stage: Stage;
  readonly base: TreeSource;
  /** The value of `--platform`. */
  readonly platform: Platform | null;
};

/** A named build context: a directory, or an image under another name. */
export type NamedContext =
  | { readonly kind: 'files' }
  | { readonly kind: 'image'; readonly reference: string };

export type StageGraph = {
  readonly stages: readonly NamedStage[];
  /** The stage that a name in `--from` refers to: the last one with that name. */
  readonly byName: ReadonlyMap<string, number>;
  readonly contexts: ReadonlyMap<string, NamedContext>;
  readonly target: Platform;
  readonly host: Platform;
};

type Input = {
  readonly fill: Fill;
  readonly report: Report;
  readonly contexts: StageGraph['contexts'];
  readonly host: Platform;
  readonly target: Platform;
};

/**
 * Resolves the names in all FROM instructions. A name refers to an earlier stage if there is one, otherwise
 * to an image.
 */
export function nameStages(dockerfile: Dockerfile, input: Input): StageGraph {
  const { report, contexts, host, target } = input;
  const stages: NamedStage[] = [];
  const byName = new Map<string, number>();
  const graph: StageGraph = { stages, byName, contexts, host, target };
  const last = dockerfile.stages[limits.dockerfileStagesMax];
  if (last !== undefined)
    report(
      'DOCKERFILE_STAGE',
      `the Dockerfile has more than ${limits.dockerfileStagesMax} stages`,
      last.from.at,
    );
  for (const [index, stage] of dockerfile.stages.slice(0, limits.dockerfileStagesMax).entries()) {
    const { from } = stage;
    const platform = from.platform === null ? null : platformOf(from.platform, input);
    const named = from.as === null ? undefined : contexts.get(from.as);
    const base =
      named === undefined
        ? baseOf(from.base, platform, graph, input)
        : contextSource(from.as ?? '', named, platform ?? target);
    stages.push({
      index,
      name: from.as ?? `stage-${index}`,
      stage: named === undefined ? stage : { ...stage, instructions: [] },
      base,
      platform,
    });
    if (from.as !== null) byName.set(from.as, index);
  }
  return graph;
}

function platformOf(token: Token, { fill, report, host }: Input): Platform | null {
  const text = fill(token.text, token.at)?.word;
  if (text === undefined) return null;
  const platform = readPlatform(text, host);
  if (platform.ok) return platform.value;
  report(
    'DOCKERFILE_VALUE',
    text === ''
      ? `the platform ${token.text} is empty`
      : `failed to parse platform ${token.text}: ${platform.message}`,
    token.at,
    'write it as linux/amd64',
  );
  return null;
}

function baseOf(
  token: Token,
  platform: Platform | null,
  graph: StageGraph,
  { fill, report }: Input,
): TreeSource {
  const name = fill(token.text, token.at)?.word;
  if (name === undefined) return { kind: 'scratch' };
  if (name !== '')
    return treeSource(name, platform ?? graph.target, {
      stage: graph.byName.get(name),
      graph,
      report,
      at: token.at,
    });
  report(
    'DOCKERFILE_IMAGE_NAME',
    `base name (${token.text}) should not be blank`,
    token.at,
    'give its variable a default: ARG NAME=value before the first FROM',
  );
  return { kind: 'scratch' };
}

type Found = {
  readonly stage: number | undefined;
  readonly graph: StageGraph;
  readonly report: Report;
  readonly at: Span;
};

function treeSource(name: string, platform: Platform, { stage, graph, report, at }: Found): TreeSource {
  if (stage !== undefined) return { kind: 'stage', index: stage };
  if (name === 'scratch') return { kind: 'scratch' };
  const plain = parseImageName(name);
  const context =
    graph.contexts.get(name) ??
    graph.contexts.get(familiarPullName(name)) ??
    (plain.ok ? graph.contexts.get(familiarText(plain.value).replace(/:latest$/, '')) : undefined);
  if (context !== undefined) return contextSource(name, context, platform);
  const reference = parsePullReference(name);
  if (reference.ok)
    return {
      kind: 'image',
      reference: referenceText(reference.value),
      platform: platformName(platform),
    };
  report(
    'DOCKERFILE_IMAGE_NAME',
    `failed to parse stage name "${name}": invalid reference format: ${reference.message}`,
    at,
  );
  return { kind: 'scratch' };
}

function contextSource(name: string, context: NamedContext, platform: Platform): TreeSource {
  return context.kind === 'files'
    ? { kind: 'context', name }
    : { kind: 'image', reference: context.reference, platform: platformName(platform) };
}

/** Resolves the `from` of a COPY or a mount: a stage by name or, for COPY, by number; a context; an image. */
export function fromSource(
  from: Token,
  graph: StageGraph,
  options: { readonly takesNumber: boolean; readonly report: Report },
): TreeSource {
  const { text, at } = from;
  if (options.takesNumber && /^[+-]?\d+$/.test(text)) {
    const index = Number(text);
    if (index >= 0 && index < graph.stages.length) return { kind: 'stage', index };
    options.report(
      'DOCKERFILE_STAGE',
      `invalid stage index ${text}`,
      at,
      `stages are counted from 0; there are ${graph.stages.length}`,
    );
    return { kind: 'scratch' };
  }
  return treeSource(text, graph.target, {
    stage: graph.byName.get(text.toLowerCase()),
    graph,
    report: options.report,
    at,
  });
}

/** All sources of an instruction that are not in the main context. */
export function sourcesOf(
  instruction: Instruction,
  graph: StageGraph,
  report: Report,
): readonly TreeSource[] {
  if (instruction.name === 'copy' && instruction.from !== null) {
    if (!/\$./.test(instruction.from.text))
      return [fromSource(instruction.from, graph, { takesNumber: true, report })];
    report(
      'DOCKERFILE_STAGE',
      'variable expansion is not supported for --from',
      instruction.from.at,
      'define a new stage with FROM $NAME AS other, and copy from that',
    );
  }
  if (instruction.name !== 'run') return [];
  return instruction.mounts.flatMap(({ text, at }) => {
    const from = mountFrom(text);
    return from === '' ? [] : [fromSource({ text: from, at }, graph, { takesNumber: false, report })];
  });
}

/** Reports cycles between stages at the instruction that closes them, even if the stages are not needed. */
export function reportCycles(graph: StageGraph, report: Report): void {
  const edges = new Map<string, string[]>();
  const firstUses = new Map<string, Span>();
  const ignore = (): void => undefined;
  for (const { index, stage, base } of graph.stages) {
    const to = base.kind === 'stage' ? [String(base.index)] : [];
    for (const instruction of stage.instructions) {
      for (const source of sourcesOf(instruction, graph, ignore)) {
        if (source.kind !== 'stage') continue;
        to.push(String(source.index));
        firstUses.set(`${index} ${source.index}`, instruction.at);
      }
    }
    edges.set(String(index), to);
  }
  for (const cycle of findCycles(edges, 5)) {
    const [first = '', second = first] = cycle;
    const names = cycle.map((index) => graph.stages[Number(index)]?.name ?? '');
    const at =
      firstUses.get(`${first} ${second}`) ??
      [...cycle.keys()]
        .map((i) => firstUses.get(`${cycle[i] ?? ''} ${cycle[(i + 1) % cycle.length] ?? ''}`))
        .find((one) => one !== undefined);
    report(
      'DOCKERFILE_CYCLE',
      `circular dependency detected on stage: ${names[0] ?? ''} (${[...names, names[0] ?? ''].join(' → ')})`,
      at ?? { line: 0, column: 0, length: 1 },
    );
  }
}

/** The stage to build: the last one, or the one with the given name. */
export function findTarget(graph: StageGraph, name: string, report: Report): NamedStage | null {
  const index = name === '' ? graph.stages.length - 1 : graph.byName.get(name.toLowerCase());
  const found = index === undefined ? undefined : graph.stages[index];
  if (found !== undefined) return found;
  const nearest = nearestWord(name, graph.byName.keys());
  report(
    'DOCKERFILE_STAGE',
    `target stage "${name}" could not be found`,
    { line: 0, column: 0, length: 1 },
    nearest === undefined ? `name a stage with FROM … AS ${name}` : `did you mean ${nearest}?`,
  );
  return null;
}
