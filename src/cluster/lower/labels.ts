import { composeVersion } from '../../base/version.ts';
import type { AssignedTask } from '../../model/assignment.ts';
import { keepDataKey, keepDataLabel } from '../../model/generated-keys.ts';
import type { Service } from '../../model/project.ts';
import { isOfStack, stackLabel } from '../../model/services/service-kinds.ts';
import { isStandalone } from '../../model/standalone.ts';

/** The agent recognizes its containers by this label. */
export const taskLabel = 'io.flotilla.task';

/**
 * The labels in the file, those that Compose adds, which scripts and tools use to find containers, and our
 * own.
 */
export function lowerLabels(assigned: AssignedTask, spec: Service): Record<string, string> {
  const { task, service } = assigned;
  return {
    ...spec.labels,
    ...(isStandalone(service.projectName) ? {} : composeLabels(assigned, spec)),
    ...(isOfStack(spec) ? { [stackLabel]: service.projectName } : {}),
    ...(keepDataKey in spec ? { [keepDataLabel]: String(spec[keepDataKey] === true) } : {}),
    'io.flotilla.slot': `${service.id}/${task.slot}`,
    [taskLabel]: task.id,
  };
}

function composeLabels({ task, service }: AssignedTask, spec: Service): Record<string, string> {
  return {
    'com.docker.compose.config-hash': task.specHash,
    'com.docker.compose.container-number': String(task.slot),
    'com.docker.compose.depends_on': Object.entries(spec.depends_on ?? {})
      .map(
        ([name, dependency]) => `${name}:${dependency.condition}:${String(dependency.restart ?? false)}`,
      )
      .sort()
      .join(','),
    'com.docker.compose.oneoff': service.run === undefined ? 'False' : 'True',
    'com.docker.compose.project': service.projectName,
    'com.docker.compose.project.config_files': service.configFiles.join(','),
    'com.docker.compose.project.working_dir': service.workingDir,
    'com.docker.compose.service': service.run?.of ?? service.name,
    'com.docker.compose.version': composeVersion,
  };
}
