import { keyWords, pathText } from '../../base/key-words.ts';
import { join, resolve } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { readBoundFiles } from '../../deploy/bound-files.ts';
import { loadProject } from '../../deploy/load-project.ts';
import { withSources } from '../../deploy/project-error.ts';
import { convertProject } from '../../kubernetes/convert.ts';
import { printValueYaml } from '../../spec/print/yaml.ts';
import type { CliContext } from '../context.ts';
import { followDeploy } from '../follow-deploy.ts';
import { printModes } from '../print/modes.ts';
import { warn } from '../project-diagnostics.ts';
import type { ComposeFlags } from './flags.ts';
import { planDirectory, writeDirectory } from './manifest-directory.ts';

/** Writes the project as manifests for Kubernetes, and lists what they lack. */
export async function convert(context: CliContext, flags: ComposeFlags, output: string): Promise<void> {
  if (output === '') throw new AppError({ code: 'CLI_USAGE', message: '--output needs a directory' });
  const dir = resolve(context.cwd, output);
  const source = { ...flags, cwd: context.cwd, env: context.env };
  const loading = loadProject(source, {
    services: [],
    contents: { withDependencies: true },
    areContentsOptional: true,
    keepsEnvFiles: true,
  });
  const { deployment, files } = await followDeploy(loading, {
    context,
    modes: printModes(context, flags),
  });
  const { secretData, configData, workingDir } = deployment;
  const { project, locate, reader } = files;
  const boundFiles = await readBoundFiles(project, { workingDir, except: dir });
  const converted = convertProject({ project, secretData, configData, boundFiles });
  const header = `# flotilla compose bridge convert replaces or removes this file of the project ${project.name}.\n`;
  const texts = new Map(
    [...converted.files].map(([name, one]) => [
      name,
      header + printValueYaml(one, { escapeDollars: false }),
    ]),
  );
  const { stale, foreign } = await planDirectory(dir, { header, names: [...texts.keys()] });
  const warning = { severity: 'warning', line: 0, column: 0 } as const;
  const diagnostics = [
    ...converted.gaps.map(({ path, reason }): Diagnostic => {
      const isJob = path[0] === 'services' && project.services[path[1] ?? '']?.triggers !== undefined;
      const shown = pathText(isJob ? ['jobs', ...path.slice(1)] : path);
      const message = `${keyWords(shown)}: ${reason}`;
      return {
        ...warning,
        code: 'CLI_NOT_CONVERTED',
        message,
        path: shown,
        ...locate(path.map(String)),
      };
    }),
    ...stale.map((name): Diagnostic => ({
      ...warning,
      code: 'CLI_STALE_OBJECT',
      ...staleText(name, converted.namespace),
    })),
    ...foreign.map((name): Diagnostic => {
      const message = `${join(output, name)} is not from this project, but kubectl would apply it, too`;
      return { ...warning, code: 'CLI_FOREIGN_FILE', message };
    }),
  ];
  if (flags.dryRun !== true) await writeDirectory(dir, { texts, stale });
  await warn(context, withSources(diagnostics, reader));
  const [wrote, removed] =
    flags.dryRun === true ? ['Would write', 'Would remove'] : ['Wrote', 'Removed'];
  const line = (verb: string, name: string): string => `${verb} ${join(output, name)}\n`;
  const lines = [
    ...[...texts.keys()].map((one) => line(wrote, one)),
    ...stale.map((one) => line(removed, one)),
  ];
  await context.out.write(lines.join(''));
}

/** In: the name of a file, `STAGE-NAME.KIND.yaml`. */
function staleText(
  file: string,
  namespace: string,
): { readonly message: string; readonly hint: string } {
  const [name, kind] = file.slice(2).split('.');
  const data = kind === 'persistentvolumeclaim' ? ', with its data' : '';
  return {
    message: `the ${kind} ${name} is gone from the project, but \`kubectl apply\` leaves it in the cluster`,
    hint: `to delete it${data}: kubectl delete --namespace ${namespace} ${kind} ${name}`,
  };
}
