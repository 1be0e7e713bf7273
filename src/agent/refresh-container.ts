import { isSameJson } from '../base/record.ts';
import { lowerFiles } from '../cluster/lower/mounts.ts';
import { lowerResources } from '../cluster/lower/resources.ts';
import type { Engine } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import type { ContainerSpec } from '../model/container-spec.ts';

/** Gives a container its present limits, secrets and configs. `isLimited`: the kernel has accepted the limits. */
export async function refreshLimitsAndFiles(
  engine: Engine,
  assigned: AssignedTask,
): Promise<{ readonly isLimited: boolean; readonly hasNewFiles: boolean }> {
  const { task, spec } = assigned;
  const now = engine.containers.spec(task.containerId);
  if (now === null || spec === null) return { isLimited: true, hasNewFiles: false };
  const limits = lowerResources(spec);
  const isLimited =
    isSameJson(limits, now.resources) ||
    (await engine.containers.setResources(task.containerId, limits)) === null;
  const hasNewFiles = await rewriteFiles(engine, task.containerId, lowerFiles(assigned, spec));
  return { isLimited, hasNewFiles };
}

/** Replaces the content of files that the container already has. Returns whether one was different. */
export async function rewriteFiles(
  { containers }: Engine,
  containerId: string,
  wanted: ContainerSpec['files'],
): Promise<boolean> {
  const present = containers.spec(containerId)?.files ?? [];
  const stale = wanted.filter((one) => {
    const file = present.find(({ target }) => target === one.target);
    return file !== undefined && Buffer.compare(file.content, one.content) !== 0;
  });
  for (const { target, content } of stale) await containers.rewriteFile(containerId, target, content);
  return stale.length > 0;
}
