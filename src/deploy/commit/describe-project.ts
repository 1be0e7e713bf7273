import type { Client } from '../../api/client.ts';
import { optionCommand } from '../../model/app-options.ts';
import { databasesInMemory } from '../../model/data/database-server.ts';
import { isGeneratedFile } from '../../model/generated-keys.ts';
import { publicDatabase } from '../../model/data/public-database.ts';
import type { CommitJob } from '../../model/git.ts';
import { namesIn } from '../../os/compose-host.ts';
import { overrideNames } from '../../spec/discover.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { runningProject } from '../revisions/change-override.ts';
import { summaryOf } from '../summary.ts';
import { droppedInputs, type GivenInputs } from './dropped-inputs.ts';
import { replacedImages } from './merged-databases.ts';

/** `owner`: the application that has the settings of the repository. A preview has none of its own. */
type Described = GivenInputs &
  Pick<CommitJob, 'dir' | 'files' | 'override' | 'skipsOverride'> & { readonly owner: string };

/** What a run and a dry run say about the project that they have loaded. */
export async function* describeProject(
  job: Described,
  loaded: LoadedProject,
  client: Client<unknown>,
): Reporting {
  const { project, configFiles } = loaded.deployment;
  const files = configFiles.map((one) => one.replace(`${job.dir}/`, ''));
  const merged = job.override === undefined ? files : [...files, "the server's override file"];
  for (const text of summaryOf(project, merged)) yield { kind: 'note', text };
  for (const name of databasesInMemory(project)) {
    const running = await runningProject(project.name, client);
    if (running !== null && databasesInMemory(running).includes(name)) continue;
    const message = `the database ${name} is on a tmpfs, so a restart empties it, and backups lack it`;
    yield { kind: 'warning', message: `${message}; give it a plain volume` };
  }
  for (const [name, spec] of Object.entries(project.services)) {
    const found = publicDatabase(name, { projectName: project.name, spec });
    if (found !== null) yield { kind: 'warning', message: `${found.cause}; ${found.fix}` };
  }
  for (const message of [...droppedInputs(job, loaded), ...(await replacedImages(loaded))])
    yield { kind: 'warning', message };
  const names = namesIn(job.dir);
  const override = job.files.length === 0 ? overrideNames.find((one) => names.has(one)) : undefined;
  if (override === undefined || isGeneratedFile(configFiles)) return;
  const update = optionCommand(job, `--file ${files[0]}`);
  if (!files.includes(override))
    yield {
      kind: 'note',
      text: `${override} is left out. To deploy it, too: ${update} --file ${override}`,
    };
  else if (!job.skipsOverride)
    yield {
      kind: 'warning',
      message: `${override} is deployed, although it is usually meant for laptops; to leave it out: ${update}`,
    };
}
