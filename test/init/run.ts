import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { withComposeFile } from '../../src/deploy/commit/commit-files.ts';
import { lastOf } from '../../src/deploy/events.ts';
import { addToOverrideFile } from '../../src/deploy/revisions/change-override.ts';
import { loadGenerating } from '../../src/deploy/revisions/generated-variables.ts';
import { sourceFolder } from '../../src/deploy/source-folder.ts';

/** Chooses and loads the files as a run does. `former`: the generated file that the application runs from. */
export async function run(
  files: Record<string, string | object>,
  { former = '', override = '', variables = {}, file = [], ...options } = {},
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
    call: async (_, { body }) => {
      if (body?.additions)
        await addToOverrideFile({ projectName: 'shop', additions: body.additions }, client);
      text = body?.text ?? text;
      return { revision, text };
    },
  };
  const steps = withComposeFile(
    { cwd, env: {}, projectName: 'shop', variables, override, file },
    { owner: 'shop', top: sourceFolder(cwd), options, client },
  );
  let [step, warnings] = [await steps.next(), ''];
  for (; !step.done; step = await steps.next())
    if (step.value.kind === 'warning') warnings += `${step.value.message}\n`;
  const { services } = (await lastOf(loadGenerating(step.value, { services: [] }, { client: null })))
    .deployment.project;
  return { services, warnings, cwd };
}

export const server = { 'package.json': { scripts: { start: 'node a.js' } } };
