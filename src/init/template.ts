import { assert } from '../base/assert.ts';
import { templates } from './generated/templates.js';

/**
 * A file of templates/, with a value for each `{{name}}`. A name that is alone on its line stands for any number of
 * lines, which get its indentation.
 */
export function fill(
  name: keyof typeof templates,
  values: Readonly<Record<string, string>> = {},
): string {
  return templates[name].replace(
    /^( *)\{\{(\w+)\}\}\n|\{\{(\w+)\}\}/gm,
    (_, indent?: string, alone?: string, inLine?: string) => {
      const value = values[alone ?? inLine ?? ''];
      assert(value !== undefined, `the template ${name} needs ${alone ?? inLine}`);
      if (indent === undefined || value === '') return value;
      return `${indented(value, indent)}\n`;
    },
  );
}

/** Indents each line that is not empty. Only `\n` ends a line, although the `^` of a pattern also follows U+2028. */
export function indented(text: string, indent: string): string {
  const lines = text.trimEnd().split('\n');
  return lines.map((line) => line && indent + line).join('\n');
}

/** A list that both a Dockerfile and YAML can read. */
export function listOf(words: readonly string[]): string {
  return `[${words.map((one) => JSON.stringify(one)).join(', ')}]`;
}

/** The instruction that installs packages of Debian; '' for none. */
export function installLine(packages: readonly string[]): string {
  if (packages.length === 0) return '';
  return (
    `RUN apt-get update && apt-get install -y --no-install-recommends ${packages.join(' ')} ` +
    '&& rm -rf /var/lib/apt/lists/*'
  );
}

/** A name as a key of YAML. */
export function keyOf(name: string): string {
  return /^(?!(?:true|false|null)$)[a-z][\w.-]*$/i.test(name) ? name : JSON.stringify(name);
}
