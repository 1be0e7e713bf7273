import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const dir = join(import.meta.dirname, '..', 'src/init');

/** Writes src/init/generated. The templates go into the bundle, because the process of a push can't read them. */
export function generateInitTemplates(): void {
  const names = readdirSync(join(dir, 'templates')).sort();
  const texts = Object.fromEntries(
    names.map((name) => [name, readFileSync(join(dir, 'templates', name), 'utf8')]),
  );
  const keys = names.map((name) => `'${name}'`).join(' | ');
  mkdirSync(join(dir, 'generated'), { recursive: true });
  writeFileSync(
    join(dir, 'generated/templates.js'),
    `export const templates = ${JSON.stringify(texts)};\n`,
  );
  writeFileSync(
    join(dir, 'generated/templates.d.ts'),
    `export declare const templates: Readonly<Record<${keys}, string>>;\n`,
  );
}
