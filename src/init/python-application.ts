import { firstFile, type Folder } from './recipe.ts';

/** An application of WSGI or ASGI in the sources. `name`: its variable, or the factory that creates it. */
export type PythonApplication = {
  readonly module: string;
  readonly name: string;
  readonly isFactory: boolean;
  readonly isAsync: boolean;
};

const usualNames = ['wsgi', 'asgi', 'app', 'main', 'server', 'application', 'api', '__init__'];

/** Searches the files with usual names, and then other ones. `packages`: the text of the project's list. */
export function applicationIn(folder: Folder, packages: string): PythonApplication | null {
  const below = (dir: string): string[] =>
    folder.names(`${dir}.`).flatMap((one) => (/^(?!tests?$)\w+$/.test(one) ? `${dir}${one}/` : []));
  const named = (names: readonly string[]): string[] =>
    ['', ...below(''), ...below('src/')].flatMap((dir) => names.map((one) => `${dir}${one}.py`));
  // A Node.js project or a static site may have a Python program as a mere tool.
  const isOnlyPython = folder.text('package.json') === null && folder.text('index.html') === null;
  const others = [named(['run', 'index']), isOnlyPython ? programsAtTop(folder) : []];
  for (const paths of [named(usualNames), ...others])
    for (const find of [createdIn, assignedIn])
      for (const path of paths) {
        const text = folder.text(path) ?? '';
        const found = find(text, packages);
        if (found !== null) return { ...found, module: moduleOf(path, text) };
      }
  return null;
}

/** The file that defines an application, with the function that it calls for that, or with its own factory. */
export function definitionOf(
  folder: Folder,
  { module, name }: Pick<PythonApplication, 'module' | 'name'>,
): unknown[] {
  const base = module.replaceAll('.', '/');
  const path = firstFile(
    folder,
    ['', 'src/'].flatMap((dir) => [`${dir}${base}.py`, `${dir}${base}/__init__.py`]),
  );
  const text = path === undefined ? '' : (folder.text(path) ?? '');
  const call = new RegExp(String.raw`^${name}(?:: *\w+)? *= *(?:\w+\.)?(\w+)\(`, 'm').exec(text)?.[1];
  return [path, call ?? createdIn(text)];
}

type Found = Omit<PythonApplication, 'module'> | null;

/** The application that a file creates with the class of its framework. */
function createdIn(text: string): Found {
  const [, name, kind] =
    /^(\w+)(?:: *\w+)? *= *(?:\w+\.)?(Flask|Bottle|FastAPI|Starlette|Quart)\(/m.exec(text) ?? [];
  if (name !== undefined)
    return { name, isFactory: false, isAsync: kind !== 'Flask' && kind !== 'Bottle' };
  // A factory that needs an argument can only be called by the project itself.
  const hasFactory =
    /^def create_app\((?!\s*\w+(?::(?:[^=,()[\]]|\[[^=()]*\])+)?\s*[,)])/m.test(text) &&
    /(?:Flask|FastAPI)\(/.test(text);
  return hasFactory ? { name: 'create_app', isFactory: true, isAsync: !text.includes('Flask(') } : null;
}

/** The application that a file gets from a function of the project. Only the packages tell its framework. */
function assignedIn(text: string, packages: string): Found {
  const name = /^(app|application)(?:: *\w+)? *= *(?:\w+\.)?[a-z]+_app(?:lication)?\(/m.exec(text)?.[1];
  const isAsync = packages.includes('fastapi');
  return name === undefined || isAsync === packages.includes('flask')
    ? null
    : { name, isFactory: false, isAsync };
}

function programsAtTop(folder: Folder): string[] {
  return folder.names('.').filter((one) => /^(?!test|conftest)[a-z]\w*\.py$/i.test(one));
}

/** `src` is on the search path, but a file in it that has relative imports needs it as its package. */
function moduleOf(path: string, text: string): string {
  const isOfPackage = /^src\/\w+\.py$/.test(path) && /^from \./m.test(text);
  return (isOfPackage ? path : path.replace(/^src\//, ''))
    .replace(/(?:\/__init__)?\.py$/, '')
    .replaceAll('/', '.');
}
