import { taskImageOf } from '../../agent/task-image.ts';
import type { Engine } from '../../engine/engine.ts';
import { postgresMajorOf } from '../../model/data/database-versions.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import type { TaskImage } from '../../model/task-object.ts';
import type { Plan } from '../../model/plan.ts';
import { wantedImages } from './preflight.ts';

/** The properties of local images that a dry run needs, by reference. */
export async function imageFacts(
  engine: Engine,
  deployment: Deployment,
): Promise<ReadonlyMap<string, TaskImage>> {
  const facts = new Map<string, TaskImage>();
  for (const { reference } of wantedImages(deployment)) {
    const image = await engine.images.get(reference);
    if (image !== null) facts.set(reference, taskImageOf(image));
  }
  return facts;
}

/** Adds the commands of the pinned images, which tell whether a service with mounts is a database server. */
export async function withImageCommands(
  engine: Engine,
  deployment: PreparedDeployment,
): Promise<PreparedDeployment> {
  const { project, images = {} } = deployment;
  const imageCommands = { ...deployment.imageCommands };
  for (const [name, { id }] of Object.entries(images)) {
    const { volumes = [], volumes_from: lenders = [] } = project.services[name] ?? {};
    if (volumes.length + lenders.length === 0 || Object.hasOwn(imageCommands, id)) continue;
    const image = await engine.images.get(id);
    if (image !== null)
      imageCommands[id] = { ...taskImageOf(image), postgresMajor: postgresMajorOf(image.config) };
  }
  return { ...deployment, imageCommands };
}

/** Images that `up` would pull or build. `settled`: the references that this node needn't have. */
export async function missingImages(
  engine: Engine,
  deployment: Deployment,
  settled: ReadonlySet<string>,
): Promise<Plan['images']> {
  const found: { name: string; action: 'pull' | 'build' }[] = [];
  for (const { reference, policy, isBuilt } of wantedImages(deployment)) {
    const isHere = (await engine.images.get(reference)) !== null;
    if (settled.has(reference) || (isHere && policy !== 'always')) continue;
    found.push({ name: reference, action: isBuilt ? 'build' : 'pull' });
  }
  return found;
}
