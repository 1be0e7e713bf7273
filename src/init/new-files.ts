import { compileIgnore, isIgnored, readIgnoreFile } from '../base/ignore.ts';
import { randomHexId } from '../base/ids.ts';
import type { Random } from '../base/random.ts';
import { overrideNames } from '../spec/discover.ts';
import { generatedVariablesIn } from '../spec/print/add-to-file.ts';
import type { Generated } from './generate.ts';
import type { Folder } from './recipe.ts';
import { fill } from './template.ts';

export type NewFile = {
  readonly path: string;
  /** If the file exists, this is added at its end. */
  readonly text: string;
  readonly isSecret?: boolean;
};

/** `isKept`: the file is the one that runs, so its image has to keep all of its files, and get no others. */
type Options = {
  readonly random: Random;
  readonly isDotenvCommitted: boolean;
  readonly isKept?: boolean;
};
type NewFiles = { readonly files: readonly NewFile[]; readonly warnings: readonly string[] };

/** What `flotilla init` writes, in that order. compose.yaml comes last, so that a failed run can be repeated. */
export function newFiles(folder: Folder, generated: Generated, options: Options): NewFiles {
  const { dockerfile, port, compose } = generated;
  const names = folder.names('.');
  const secrets = secretFiles(folder, compose, options);
  const files = [...secrets.files];
  if (dockerfile !== null) files.push({ path: inContext(generated, 'Dockerfile'), text: dockerfile });
  files.push(...dockerignoreOf(folder, generated, options));
  if (port !== null && options.isKept !== true && !overrideNames.some((one) => names.includes(one))) {
    const ports = { port: String(port), hostPort: String(hostPortOf(port)) };
    files.push({ path: 'compose.override.yaml', text: fill('compose.override.yaml', ports) });
  }
  return { files: [...files, { path: 'compose.yaml', text: compose }], warnings: secrets.warnings };
}

/** A daemon without root can't publish the low ports. */
export function hostPortOf(port: number): number {
  return port < 1024 ? 8080 : port;
}

function inContext({ context }: Generated, name: string): string {
  return context === '.' ? name : `${context}/${name}`;
}

/** A Dockerfile of the user may copy any committed file, so it only loses the passwords. */
function dockerignoreOf(
  folder: Folder,
  generated: Generated,
  { isDotenvCommitted, isKept }: Options,
): NewFile[] {
  const path = inContext(generated, '.dockerignore');
  if (isKept === true)
    return [added(folder, path, ['.dockerignore', 'compose.yaml', 'compose.override.yaml'])];
  const [present, isOwn] = [folder.text(path), generated.dockerfile === null];
  if (present === null && !isOwn) return [{ path, text: fill('dockerignore') }];
  const dotenv = isOwn && isDotenvCommitted ? [] : ['.env'];
  if (present === null) return [added(folder, path, [...dotenv, '.env*.local'])];
  const wanted = isOwn ? dotenv : ['.env', '**/.env', '**/.env*.local'];
  const lines = wanted.filter(
    (one) => !ignoresDotenv(present, one.replace('**', 'dir').replace('*', '')),
  );
  return lines.length === 0 ? [] : [added(folder, path, lines)];
}

function added(folder: Folder, path: string, lines: readonly string[]): NewFile {
  return { path, text: `${/[^\n]$/.test(folder.text(path) ?? '') ? '\n' : ''}${lines.join('\n')}\n` };
}

/** The passwords go into .env, which neither git nor the image may get. */
function secretFiles(folder: Folder, compose: string, { random, isDotenvCommitted }: Options): NewFiles {
  const dotenv = folder.text('.env') ?? '';
  const wanted = generatedVariablesIn(compose).map((one) => one.name);
  const missing = wanted.filter(
    (name) => !new RegExp(`^\\s*(?:export +)?${name} *[=:] *[^\\s#]`, 'm').test(dotenv),
  );
  if (missing.length === 0) return { files: [], warnings: [] };
  if (isDotenvCommitted)
    return {
      files: [],
      warnings: [
        `.env is in git, so it gets no passwords; ` +
          `for Docker Compose, set ${missing.join(' and ')} in your shell`,
      ],
    };
  const passwords = missing.map((name) => `${name}=${randomHexId(random)}`);
  const files = [
    ...(ignoresDotenv(folder.text('.gitignore') ?? '') ? [] : [added(folder, '.gitignore', ['.env'])]),
    { ...added(folder, '.env', passwords), isSecret: true },
  ];
  return { files, warnings: [] };
}

/** For a file at the top, git and Docker read their patterns alike. */
function ignoresDotenv(text: string, path: string = '.env'): boolean {
  const rules = compileIgnore(readIgnoreFile(text.replace(/^.*\/[ \t]*$/gm, '')));
  return rules.ok && isIgnored(rules.value, path);
}
