import { resolve } from 'node:path';
import { base64FromBytes, bytesFromBase64 } from '../../base/base64.ts';
import type { Project } from '../../model/project.ts';
import { overridePath } from '../../model/revisions/override.ts';
import { givenUnder } from '../../model/revisions/settings.ts';
import type { OpenedRevision, StoredRevision } from '../../model/revisions/stored-revision.ts';
import { valuesOf, type Variables } from '../../model/revisions/variables.ts';
import type { FoundFile } from '../../os/plain-file.ts';
import { printYaml } from '../../spec/print/yaml.ts';
import type { ProjectSource } from '../load-project.ts';
import { readEnvironment } from '../read-project.ts';
import { buildsOf } from './keep-source.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import type { DeployEvent } from '../events.ts';
import { isWithin } from '../../base/absolute-path.ts';

/** These describe a shell or its tools, so their values in the revision stay, whoever deploys it again. */
const ambient = new RegExp(
  '^(?:PWD|OLDPWD|HOME|USER|LOGNAME|UID|GID|PATH|SHELL|HOSTNAME|LANG|TERM|DISPLAY)$|' +
    '^(?:LC|XDG)_|^SSH_(?:AUTH_SOCK|AGENT_PID|CLIENT|CONNECTION|TTY)$|' +
    '^DOCKER_(?:HOST|CONTEXT|CONFIG|CERT_PATH|TLS_VERIFY|DEFAULT_PLATFORM)$|' +
    '^COMPOSE_(?:FILE|PROFILES|PROJECT_NAME|PATH_SEPARATOR|ENV_FILES|DISABLE_ENV_FILE|COMPATIBILITY|' +
    'CONVERT_WINDOWS_PATHS)$',
);

/**
 * The source that loads a revision again. In: the name and the variables of the application, and what is to differ
 * from the revision: `env`, `envFile`, `profile`, `texts`, and `file` for other compose files than the revision has.
 */
export function fromRevision(
  stored: StoredRevision,
  changes: ProjectSource & { readonly projectName: string; readonly variables: Variables },
): ProjectSource {
  const revision = opened(stored);
  const { source } = revision;
  const given = Object.entries(givenUnder(source, valuesOf(changes.variables)));
  const { cwd, env, envFile = [], file = [] } = changes;
  const shell = Object.entries(env).filter(
    ([name, value]) => value !== undefined && !ambient.test(name),
  );
  const listed = envFile.length === 0 ? [] : [...readEnvironment({ cwd, env }, { envFile }).environment];
  return {
    ...changes,
    origin: changes.texts === undefined ? 'revision' : 'editor',
    cwd: source.workingDir,
    env: Object.fromEntries([
      ['HOME', source.home],
      ...given,
      ...listed.filter(([name]) => env[name] === undefined),
      ...shell,
    ]),
    envFile: [],
    file: file.length > 0 ? file : source.configFiles,
    projectDirectory: source.workingDir,
    // NOTE: without any, COMPOSE_PROFILES applies.
    profile: [...source.profiles, ...(changes.profile ?? [])],
    proxyVariables: source.proxyVariables,
    leftOut: source.leftOut,
    override: changes.override ?? overrideIn(source),
    fileAt: (path) => textAt(changes.texts, path) ?? fileOf(revision, path),
    revision,
  };
}

/** The override file that a revision was deployed with. */
export function overrideIn(source: OpenedRevision['source']): string | undefined {
  const content = source.files[overridePath];
  return content == null ? undefined : decodeSaved(bytesFromBase64(content));
}

/** A deployer's files must not read the shell of an admin. Warns about the variables that they would have got. */
export function* withoutShell(
  { source }: StoredRevision,
  env: ProjectSource['env'],
): Generator<DeployEvent, ProjectSource['env'], undefined> {
  const known = Object.keys({ ...source?.given, ...source?.stored });
  for (const name of new Set([...referredIn(source), ...known]))
    if (Object.hasOwn(env, name) && !ambient.test(name))
      yield {
        kind: 'warning',
        message:
          `${name} of your shell is not used, because a deployer or a repository has made this revision; ` +
          'use --env-file or `flotilla env set`',
      };
  return {};
}

/** Warns about the variables that the files use, and that don't get the shell's value because they describe a shell. */
export function* ambientWarnings(
  { source }: StoredRevision,
  env: ProjectSource['env'],
): Generator<DeployEvent, void, undefined> {
  // The revision's directories take the place of the shell's.
  for (const name of new Set(referredIn(source)).difference(new Set(['PWD', 'HOME'])))
    if (ambient.test(name) && env[name] !== undefined && env[name] !== source?.given[name])
      yield {
        kind: 'warning',
        message:
          `${name} of your shell is not used, because it describes ` +
          `a shell; to change it, use \`flotilla env set\``,
      };
}

/** The names that follow a `$` in the files. `$$NAME` is for the shell of a container. */
function referredIn(source: StoredRevision['source']): string[] {
  const texts = Object.values(source?.files ?? {}).map((one) => decodeSaved(bytesFromBase64(one ?? '')));
  return texts.flatMap((text) =>
    [...text.matchAll(/\$(?:\$|\{?(\w+))/g)].flatMap((one) => one[1] ?? []),
  );
}

export function textAt(texts: ProjectSource['texts'], path: string): FoundFile | undefined {
  const text = texts?.get(path);
  return text === undefined ? undefined : { kind: 'file', content: new TextEncoder().encode(text) };
}

function fileOf({ source, hasDirectory, number }: OpenedRevision, path: string): FoundFile | undefined {
  const content = Object.hasOwn(source.files, path) ? source.files[path] : undefined;
  if (typeof content === 'string') return { kind: 'file', content: bytesFromBase64(content) };
  if (content === undefined && hasDirectory) return undefined;
  return source.omitted.includes(path)
    ? { kind: 'unreadable', message: `it was too large to keep with revision ${number}` }
    : { kind: 'missing' };
}

/** A revision of an earlier release gets a source that is made from the definitions of its services. */
export function opened(revision: StoredRevision): OpenedRevision {
  const { source, definition } = revision;
  if (source !== null) return { ...revision, source };
  const { isStack = false, secretData = {}, configData = {} } = definition ?? {};
  // NOTE: the daemon has checked it when it was deployed.
  const project = definition?.project as Project;
  const workingDir = definition?.workingDir || `/${project.name}`;
  const files: Record<string, string> = {};
  const asFiles = (
    kind: 'secrets' | 'configs',
    data: Readonly<Record<string, string>>,
  ): NonNullable<Project['secrets']> => {
    const own = Object.entries(data).map(([key, content]) => {
      const file = resolve(workingDir, `.${kind}`, encodeURIComponent(key).replace(/^\./, '_'));
      files[file] = content;
      return [key, { name: project[kind]?.[key]?.name ?? key, file }];
    });
    return { ...project[kind], ...Object.fromEntries(own) };
  };
  const whole = {
    ...project,
    secrets: asFiles('secrets', secretData),
    configs: asFiles('configs', configData),
  };
  const path = `${workingDir}/compose.yaml`;
  // Relative paths stay right in another directory.
  const text = printYaml(whole, { escapeDollars: true }).replace(
    /^( +(?:source|file|context): )(\/.*)$/gm,
    (line, key: string, value: string) =>
      isWithin(workingDir, value) ? `${key}.${value.slice(workingDir.length)}` : line,
  );
  files[path] = base64FromBytes(new TextEncoder().encode(text));
  const profiles = Object.values(project.services).flatMap((one) => one.profiles ?? []);
  const none = {
    links: {},
    packed: {},
    copies: {},
    given: {},
    shadowed: {},
    stored: {},
    proxyVariables: {},
    scale: {},
  };
  return {
    ...revision,
    source: {
      ...none,
      workingDir,
      configFiles: [path],
      profiles,
      isStack,
      leftOut: [],
      files,
      omitted: [],
      readsDotenv: false,
      builds: buildsOf(project),
    },
  };
}
