import { badRequest } from '../../base/bad-request.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { keyOf, listOf } from '../../init/template.ts';
import { appOptionsProblem } from '../../model/app-options.ts';
import {
  isLinkedFile,
  keepDataKey,
  volumeKeyOf,
  volumePathProblem,
} from '../../model/generated-keys.ts';
import { withAdditions } from '../../spec/print/add-to-file.ts';
import { checkServiceNames } from '../load-project.ts';
import { clientIn, type Present } from './add-database.ts';

/**
 * A compose file with a volume at a directory. `x-keep-data` makes the deployment fill it with the container's files.
 * Errors: DAEMON_BAD_REQUEST, CLI_NO_SUCH_SERVICE.
 */
export function withVolume(
  given: { readonly path: string; readonly service?: string | undefined },
  { projectName, text, project }: Present,
): string {
  const path = cleanPath(given.path);
  const hint = `flotilla status ${projectName} names the directories with data`;
  if (!path.startsWith('/') || isLinkedFile(path) || appOptionsProblem({ volumes: [path] }) !== null)
    throw badRequest(
      'a volume needs the whole path of a directory in the container, such as /app/uploads, ' +
        `not ${JSON.stringify(given.path)}`,
      hint,
    );
  const service = given.service ?? clientIn(project, projectName);
  checkServiceNames(project && Object.keys(project.services), [service]);
  if (
    project?.services[service]?.volumes?.some(
      (one) => one.target === path && (one.source || one.type !== 'volume'),
    )
  )
    return text;
  const steps = project?.services[service]?.build?.dockerfile_inline ?? '';
  const workDir = steps.match(/(?<=^WORKDIR )\/.*/gm)?.at(-1);
  const problem = workDir === undefined ? null : volumePathProblem(path, workDir);
  if (problem !== null) throw badRequest(`a volume at ${path} ${problem}`, hint);
  const key = volumeKeyOf(service, path);
  const ofService = (line: string): string => `services:\n  ${keyOf(service)}:\n    ${line}\n`;
  const edited = withAdditions(text, [
    ofService(`volumes: ${listOf([`${key}:${path}`])}`),
    `volumes:\n  ${keyOf(key)}: {}\n`,
  ]);
  if (edited === null || project?.services[service]?.[keepDataKey] === false)
    throw badRequest(
      `the volume can't be added to the override file of ${projectName}`,
      `remove aliases and \`${keepDataKey}: false\` from service ${service}: flotilla override show ${projectName}`,
    );
  return withAdditions(edited, [ofService(`${keepDataKey}: true`)]) ?? edited;
}
