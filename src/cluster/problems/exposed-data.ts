import { copyLabels, isOldCopy, keptAdvice } from '../../model/data/data-hold.ts';
import {
  ownDataAdvice,
  ownDataLabels,
  ownDataText,
  projectOfKeptChanges,
} from '../../model/data/own-data.ts';
import { publicDatabase } from '../../model/data/public-database.ts';
import { isGeneratedFile } from '../../model/generated-keys.ts';
import { isLastUploaded, runRecords } from '../../model/git.ts';
import { recordOf, recordsOf } from '../state/records.ts';
import { allOf, get, servicesOfProject, tasksOfService } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { reportsOf } from './nodes.ts';
import { factsOf } from '../decide/locations/service-facts.ts';

/** Data that a container with a generated compose file has written outside of its volumes. */
export function* dataOutsideVolumes({ view, reports, ownData: fresh = [] }: Facts): Iterable<Finding> {
  const reported = [...reports.values()].flatMap(({ ownData = [] }) => ownData);
  // A report can be a few seconds older than the deployment that has added the volume.
  const all = [...reported, ...fresh.filter(({ isKept }) => isKept)].filter((one) =>
    servicesOfProject(view, one.projectName)
      .filter(({ name }) => name === one.serviceName)
      .flatMap(({ id }) => tasksOfService(view, id))
      .some((task) => task.containerId === one.containerId && task.desired !== 'removed'),
  );
  for (const one of all) {
    const { projectName, serviceName, path } = one;
    const found = all.filter((other) => other.projectName === projectName);
    const services = Object.fromEntries(
      servicesOfProject(view, projectName).map(({ name, spec }) => [name, spec]),
    );
    const isUpload = isLastUploaded(recordOf(view, runRecords, projectName)?.value);
    const isGenerated = isGeneratedFile(get(view, 'project', projectName)?.configFiles ?? []);
    // A single file gets its volume from a build, so its command sends the directory where it is typed.
    const needsCode = isUpload && isGenerated && found.some(({ form }) => form === 'file');
    yield {
      kind: 'data-outside-volume',
      key: `data-outside-volume:${path}`,
      severity: 'warning',
      title: 'Data outside a volume',
      subject: { type: 'application', name: projectName },
      projectName,
      cause: `${serviceName} has written data to ${path}, which no backup has, and which its next container will lack`,
      detail: ownDataText(one),
      fix:
        (needsCode ? `in the checkout of ${projectName}, ` : '') +
        ownDataAdvice(one, { found, services, isUpload, isGenerated }),
    };
  }
}

/**
 * Reports data outside volumes that a deployment has saved, and that the application now runs without. For each path,
 * the newest copy counts.
 */
export function* dataLeftBehind({ view }: Facts): Iterable<Finding> {
  const saved = allOf(view, 'volume').filter(
    (one) =>
      ownDataLabels.path in one.labels &&
      isOldCopy(one) &&
      !(copyLabels.unknown in one.labels) &&
      one.desired === 'present',
  );
  for (const { name, labels, ownerName: projectName, createdMs } of saved.sort(
    (a, b) => a.createdMs - b.createdMs,
  )) {
    if (projectName == null || servicesOfProject(view, projectName).length === 0) continue;
    const path = labels[ownDataLabels.path];
    const hasVolume = allOf(view, 'volume').some((one) => one.name === labels[copyLabels.of]);
    yield {
      kind: 'data-outside-volume',
      key: `data-left:${path}`,
      severity: 'warning',
      title: 'Data left behind',
      subject: { type: 'application', name: projectName },
      projectName,
      sinceMs: createdMs,
      cause: `it runs without the files that a former container has written to ${path}`,
      fix:
        (hasVolume
          ? ''
          : 'First give that path a volume, ' +
            `with \`flotilla volume add PATH -p ${projectName}\` or the option --volume. `) +
        keptAdvice(name),
    };
  }
}

/** Reports the files of removed containers that a node could not save in volumes. */
export function* unsavedData(facts: Facts): Iterable<Finding> {
  for (const [{ hostname }, { keptChanges = [] }] of reportsOf(facts))
    for (const path of keptChanges) {
      const projectName = projectOfKeptChanges(path);
      yield {
        kind: 'data-outside-volume',
        key: `data-unsaved:${path}`,
        severity: 'warning',
        title: 'Data left behind',
        subject: { type: 'application', name: projectName },
        projectName,
        cause: 'it runs without the files of a former container, which could not be saved in a volume',
        fix: `on ${hostname}, copy what you need from ${path}, and then delete that directory`,
      };
    }
}

/** Databases that a push or `deploy` has published on all addresses. */
export function* publicDatabases({ view }: Facts): Iterable<Finding> {
  for (const { key: projectName } of recordsOf(view, runRecords))
    for (const service of servicesOfProject(view, projectName)) {
      const { name, desired } = service;
      const found = desired === 'removed' ? null : publicDatabase(name, factsOf(view, service));
      if (found !== null)
        yield {
          ...found,
          kind: 'database-public',
          key: `database-public:${name}`,
          severity: 'warning',
          title: 'Public database',
          subject: { type: 'application', name: projectName },
          projectName,
        };
    }
}
