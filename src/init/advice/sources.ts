import { type Folder, pathsIn, type RecipeOptions, sourcesIn } from '../recipe.ts';
import { isRecord, parseJson, textMapIn } from '../../base/record.ts';

export type SourceFacts = Pick<RecipeOptions, 'variables' | 'variablesOf'> & {
  /** Whether the service would get a stored variable. Missing: it gets them all. */
  readonly isPassed?: (name: string) => boolean;
};

/** Warns of Django's settings if they don't expect a proxy for HTTPS. A generated Dockerfile adds that setting. */
export function refusedForms(folder: Folder): string[] {
  const sources = sourcesIn(folder);
  const { path } = sources.find(({ text }) => text.includes('.CsrfViewMiddleware')) ?? {};
  if (path === undefined) return [];
  const dockerfiles = pathsIn(folder).flatMap((one) =>
    one.endsWith('Dockerfile') ? (folder.text(one) ?? []) : [],
  );
  const texts = [...sources.map((one) => one.text), ...dockerfiles];
  if (texts.some((one) => /SECURE_PROXY_SSL_HEADER|CSRF_TRUSTED_ORIGINS/.test(one))) return [];
  return [
    `Django may answer each form on an HTTPS domain with 403, because ${path} doesn't expect a proxy. Add this ` +
      'line to it: SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")',
  ];
}

/** A name for a signing key, and then a text as its value or as the default of a variable. */
const keyInSource = new RegExp(
  String.raw`(?:\b(?:\w+_|jwt|session|cookie|token)?secret(?:_?key)?(?:_base)?['"\]]*(?:: *\w+)? *(?:=|:|\|\||\?\?) *` +
    String.raw`(?:[^'"\n]*(?:['"]\w+['"][^'"\n]*)?(?:\|\||\?\?|\bor) *|` +
    String.raw`[\w.]+\(\s*['"]\w+['"],\s*(?:default *= *)?)?|` +
    String.raw`\bcookieParser\(|\b(?:app\.keys *=|keys:) *\[(?=.*(?:key|secret))|\bjwt\.sign\(.*, *)` +
    String.raw`b?['"][^'"\n]{3,}['"]`,
  'gi',
);

/** Warns of signing keys in the sources, unless a variable replaces them. */
export function keysInSources(
  folder: Folder,
  { variables = [], variablesOf = 'APP', isPassed }: SourceFacts,
): string[] {
  const isReplaced = variables.includes('DJANGO_SECRET_KEY');
  const found = productionSources(folder).flatMap(({ path, text }) =>
    [...text.matchAll(keyInSource)].flatMap(({ 0: match, index }) => {
      const statement = text.slice(text.lastIndexOf('\n', index) + 1, index + match.length);
      const variable = /(?:env\.|env\[['"]|\(\s*['"](?=\w+['"][,)]))([A-Z_\d]+)/.exec(statement)?.[1];
      if (variables.includes(variable ?? '') || (isReplaced && match.startsWith('SECRET_KEY')))
        return [];
      const fix =
        variable === undefined
          ? 'read it from a variable, and store that'
          : `store a random ${variable}`;
      return (
        `${path}:${text.slice(0, index).split('\n').length} has a secret key, with which every reader of the ` +
        `repository could forge sessions; ${fix} with flotilla env set ${variablesOf} --secret ` +
        `${variable ?? 'KEY'}="$(openssl rand -hex 24)"` +
        (isPassed?.(variable ?? '') === false
          ? '; and give the service `env_file: .env` in the compose file or the override file'
          : '')
      );
    }),
  );
  return found.slice(0, 3);
}

/** Leaves out the directories that are named after a tool for development, such as a test runner. */
function productionSources(folder: Folder): ReturnType<typeof sourcesIn> {
  const manifest = parseJson(folder.text('package.json') ?? '', 'package.json');
  const tools = Object.keys(isRecord(manifest) ? textMapIn(manifest, 'devDependencies') : {});
  const dirs = tools.map((one) => `${one.replace(/^@|\/.*/g, '')}/`);
  return sourcesIn(folder).filter(({ path }) => !dirs.some((dir) => path.startsWith(dir)));
}
