import type { RunningScan } from '../../api/scans.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { compareText } from '../../base/compare-text.ts';
import { findImageOnNode } from '../../api/image-transfers.ts';
import { builtImageId, furtherImagesOf } from '../../model/services/borrowed.ts';
import { canonicalRepository } from '../../model/supply-chain/image-policy.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { hasId, isVulnerabilityId } from '../../model/supply-chain/vulnerability.ts';
import type { ManagerContext } from '../context.ts';
import { providePinned, withAllowed } from './scan-images.ts';
import { scannerOf } from './scanner.ts';
import { versionOf } from '../../cluster/decide/versions.ts';

/** An image of a container. `id`: null if its node doesn't tell. */
type Use = { readonly image: string; readonly id: string | null; readonly task: TaskObject };

type Options = {
  readonly vulnerability: string | undefined;
  readonly isVisible: (projectName: string) => boolean;
  readonly signal: AbortSignal;
};

/** Scans the images that containers really have, whatever their names refer to by now. */
export async function* scanRunningImages(
  context: ManagerContext,
  { vulnerability, isVisible, signal }: Options,
): AsyncGenerator<RunningScan, void, undefined> {
  if (vulnerability !== undefined) checkVulnerabilityId(vulnerability);
  const scanner = scannerOf(context);
  await scanner.prepare(signal);
  const tasks = context.queries
    .all('task')
    .filter(
      (one) =>
        ['running', 'restarting', 'stopping'].includes(one.status.state) && isVisible(one.projectName),
    );
  const uses: Use[] = [];
  for (const task of tasks) uses.push(...(await usesOf(context, task, signal)));
  const byImage = [...Map.groupBy(uses, ({ image, id }) => `${image} ${id}`)];
  for (const [, some] of byImage.sort(([a], [b]) => compareText(a, b))) {
    const { image = '', id = null } = some[0] ?? {};
    const about = { image, users: usersOf(context, some) };
    try {
      if (id === null)
        throw new AppError({ code: 'DAEMON_IMAGE_NOT_FOUND', message: "its node doesn't tell its ID" });
      const provide = (): Promise<unknown> => providePinned(context, { id, digest: null }, { signal });
      const all = await scanner.scan({ id, provide }, signal);
      const findings = all.findings.filter((one) => hasId(one, vulnerability ?? one.id));
      yield {
        ...about,
        report: withAllowed(context, { ...all, findings }, canonicalRepository(image) ?? ''),
      };
    } catch (error) {
      if (!isAppError(error) || signal.aborted) throw error;
      yield { ...about, problem: error.message };
    }
  }
}

/** Errors: DAEMON_BAD_REQUEST. */
export function checkVulnerabilityId(id: string): void {
  if (isVulnerabilityId(id)) return;
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: `"${id}" is not the ID of a vulnerability, such as CVE-2021-23337 or GHSA-35jh-r3h4-6jhm`,
  });
}

async function usesOf(context: ManagerContext, task: TaskObject, signal: AbortSignal): Promise<Use[]> {
  const service = context.queries.get('service', task.serviceId);
  const spec = service === null ? undefined : (versionOf(service, task) ?? service).spec;
  const id = task.status.image?.id ?? null;
  const uses = [{ image: spec?.image ?? id ?? '', id, task }];
  if (spec === undefined) return uses;
  const node = context.node(task.nodeId);
  for (const { key, reference: name } of furtherImagesOf(spec)) {
    if (!key.startsWith('volumes')) continue;
    const ask = (): Promise<string | null> =>
      node.call(findImageOnNode, { node: node.id, name, body: { layers: [] } }, signal).then(
        (found) => found.id,
        () => null,
      );
    uses.push({ image: name, id: builtImageId(spec, name) ?? (await ask()), task });
  }
  return uses;
}

function usersOf(context: ManagerContext, uses: readonly Use[]): RunningScan['users'] {
  const tasks = uses.map(({ task }) => task);
  return [...Map.groupBy(tasks, (one) => one.serviceId).values()]
    .flatMap((some) => {
      const nodes = [...new Set(some.map((one) => context.node(one.nodeId).hostname))].sort(compareText);
      return some
        .slice(0, 1)
        .map(({ projectName, serviceName, containerName }) =>
          isStandalone(projectName)
            ? { project: '', name: containerName, nodes }
            : { project: projectName, name: serviceName, nodes },
        );
    })
    .sort((a, b) => compareText(`${a.project} ${a.name}`, `${b.project} ${b.name}`));
}
