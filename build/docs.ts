// Generates the documentation that comes from tables. `make docs` runs this; tests fail if a page is
// outdated.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { apiPage, apiSchema } from './api-pages.ts';
import { cliPage } from './cli-page.ts';
import { dockerPage } from './docker-page.ts';
import { errorsPage } from './errors-page.ts';
import { supportPage } from './support-page.ts';
import { versionPages, withVersionTables } from './version-tables.ts';

const docs = join(import.meta.dirname, '..', 'docs');
writeFileSync(join(docs, 'compose-support.md'), supportPage());
writeFileSync(join(docs, 'errors.md'), errorsPage());
writeFileSync(join(docs, 'api.md'), apiPage());
writeFileSync(join(docs, 'cli.md'), await cliPage());
writeFileSync(join(docs, 'docker-commands.md'), await dockerPage());
writeFileSync(join(docs, '..', 'schemas', 'api.json'), apiSchema());
for (const name of Object.keys(versionPages))
  writeFileSync(join(docs, name), withVersionTables(readFileSync(join(docs, name), 'utf8'), name));
