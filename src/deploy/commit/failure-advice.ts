import { inspectImage } from '../../api/images.ts';
import { isAppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import { parseDockerfile } from '../../dockerfile/parse.ts';
import type { Project } from '../../model/project.ts';
import { imageNameOf } from '../../model/services/names.ts';
import type { Access } from '../access.ts';
import type { LoadedProject } from '../load-project.ts';
import { mountsOf } from '../mounts/project-mounts.ts';

/* What a failed run adds to the output of its build or its container: the facts which that output can't show. */

/** An image → the file that chooses its version. */
const versionFiles: Readonly<Record<string, string>> = { node: '.nvmrc', python: '.python-version' };

export function isFailedBuildStep(error: unknown): boolean {
  return isAppError(error, 'ENGINE_BUILD_FILES') || isAppError(error, 'ENGINE_BUILD_RUN');
}

/** Says what Flotilla has chosen for a generated application, and how to choose something else. */
export function generatedChoices({ services }: Project): string[] {
  const text = services['web']?.build?.dockerfile_inline;
  if (text === undefined)
    return [
      "the build uses the repository's own Dockerfile. If you remove or rename that file, " +
        'Flotilla generates one for Node.js, Python or a static site',
    ];
  const image = parseDockerfile(text, 'Dockerfile').stages[0]?.from.base.text ?? '';
  const file = versionFiles[image.split(':')[0] ?? ''];
  if (file === undefined) return [];
  return [
    `Flotilla has chosen ${image}. If the project needs another version, write that into ${file}. ` +
      'The other choices have options: flotilla deploy --help',
  ];
}

/** Names the server's paths that a service has to write to without being root. */
export async function ownerAdvice({ deployment }: LoadedProject, { client }: Access): Promise<string[]> {
  const { project } = deployment;
  const advice: string[] = [];
  for (const { serviceName, source, kind, isWritable } of mountsOf(deployment)) {
    if (kind !== 'data-elsewhere' || !isWritable) continue;
    // An error of this call would hide that of the run.
    const image = await client
      .call(inspectImage, { name: imageNameOf(project, serviceName) })
      .catch(() => null);
    const user = project.services[serviceName]?.user ?? image?.Config.User ?? '';
    if (/^(?:0|root|)(?::|$)/.test(user)) continue;
    advice.push(
      `${serviceName} runs as ${user}, but a new path of the server belongs to root. If it can't write to ${source}, ` +
        `on the server: sudo chown ${/^[\d:]+$/.test(user) ? user : 'UID'} ${shellWord(source)}`,
    );
  }
  return advice;
}
