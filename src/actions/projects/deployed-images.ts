import { taskImageOf } from '../../agent/task-image.ts';
import { imageOf } from '../../cluster/decide/locations/service-facts.ts';
import type { Engine } from '../../engine/engine.ts';
import type { ImageCommand } from '../../model/data/database-server.ts';
import { postgresMajorOf } from '../../model/data/database-versions.ts';
import type { DeploymentFacts } from '../../model/data/harm-facts.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import type { TaskImage } from '../../model/task-object.ts';
import type { Plan } from '../../model/plan.ts';
import type { Context } from '../context.ts';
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

/** Reads the commands of the present and the next images. They tell whether a service with mounts is a database. */
export async function imageCommandsOf(
  { engine, queries }: Pick<Context, 'engine' | 'queries'>,
  deployment: PreparedDeployment,
): Promise<DeploymentFacts['imageCommands']> {
  const { name: projectName, services } = deployment.project;
  const next = Object.entries(services).map(([name, spec]) => ({
    spec,
    image: imageOf(deployment, name),
  }));
  const imageCommands: Record<string, ImageCommand> = {};
  for (const { spec, image: pinned } of [...next, ...queries.services(projectName)]) {
    const { volumes = [], volumes_from: lenders = [] } = spec;
    if (pinned == null || volumes.length + lenders.length === 0 || pinned.id in imageCommands) continue;
    const image = await engine.images.get(pinned.id);
    if (image !== null)
      imageCommands[pinned.id] = { ...taskImageOf(image), postgresMajor: postgresMajorOf(image.config) };
  }
  return imageCommands;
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
