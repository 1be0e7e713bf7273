import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { withComposeFile } from '../../src/deploy/commit/commit-files.ts';
import { lastOf } from '../../src/deploy/events.ts';
import { addToOverrideFile } from '../../src/deploy/revisions/change-override.ts';
import { loadGenerating } from '../../src/deploy/revisions/generated-variables.ts';
import { sourceFolder } from '../../src/deploy/source-folder.ts';
import { listContainers } from '../../src/api/containers.ts';
import { AppError } from '../../src/base/app-error.ts';
import { folderOf } from './folder.ts';

/**
 * Chooses and loads the files as a run does. `former`: the generated file that the application runs from.
 * `inContainer`: the sources in its container.
 */
export async function run(
  files: Record<string, string | object>,
  {
    former = '',
    override = '',
    variables = {},
    file = [],
    inContainer = null,
    changedOptions = [],
    variablesOf = 'shop',
    ...options
  } = {},
) {
  const cwd = mkdtempSync(join(tmpdir(), 'run-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), typeof text === 'string' ? text : JSON.stringify(text));
  }
  const path = `${cwd}/compose.generated.yaml`;
  const revision = former
    ? { source: { workingDir: cwd, configFiles: [path], files: { [path]: btoa(former) } } }
    : null;
  let text = override;
  const client = {
    bytes: async function* (_, { path: wanted }) {
      const content = folderOf(inContainer).text(wanted.replace(/^\/(?:app|srv\/site)\//, ''));
      if (content === null) throw new AppError({ code: 'ENGINE_PATH_MISSING', message: wanted });
      writeFileSync(join(cwd, '.copied'), content);
      yield execFileSync('tar', ['-c', '.copied'], { cwd });
    },
    call: async (operation, { body }) => {
      if (operation === listContainers) return inContainer ? [{ id: '1', serviceName: 'web' }] : [];
      if (body?.additions)
        await addToOverrideFile({ projectName: 'shop', additions: body.additions }, client);
      text = body?.text ?? text;
      return { revision, text };
    },
  };
  const steps = withComposeFile(
    { cwd, env: {}, projectName: 'shop', variables, override, file },
    { owner: 'shop', variablesOf, top: sourceFolder(cwd), options, changedOptions, client },
  );
  let [step, warnings, notes] = [await steps.next(), '', ''];
  for (; !step.done; step = await steps.next())
    if (step.value.kind === 'warning') warnings += `${step.value.message}\n`;
    else if (step.value.kind === 'note') notes += `${step.value.text}\n`;
  const { services } = (await lastOf(loadGenerating(step.value, { services: [] }, { client: null })))
    .deployment.project;
  return {
    services,
    warnings,
    notes,
    cwd,
    compose: new TextDecoder().decode(step.value.fileAt?.(path)?.content),
  };
}

export const server = { 'package.json': { scripts: { start: 'node a.js' } } };
