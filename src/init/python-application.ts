import { shellWord } from '../base/shell-word.ts';
import { processesOf } from './command.ts';
import { tableDrop } from './database-doubts.ts';
import { execCommand, type Folder, pathsIn, type RecipeOptions } from './recipe.ts';

/** An application of WSGI or ASGI in the sources. `name`: its variable, or the factory that creates it. */
export type PythonApplication = {
  readonly module: string;
  readonly name: string;
  readonly isFactory: boolean;
  readonly isAsync: boolean;
};

const usualNames = ['wsgi', 'asgi', 'app', 'main', 'server', 'application', 'api', '__init__'];

/** Searches the files with usual names, and then other ones. `packages`: the text of the project's list. */
export function applicationIn(
  folder: Folder,
  packages: string,
  { isFormer }: RecipeOptions,
): PythonApplication | null {
  const below = (dir: string): string[] =>
    folder.names(`${dir}.`).flatMap((one) => (/^(?!tests?$)\w+$/.test(one) ? `${dir}${one}/` : []));
  const named = (names: readonly string[]): string[] =>
    ['', ...below(''), ...below('src/')].flatMap((dir) => names.map((one) => `${dir}${one}.py`));
  // A Node.js project or a static site may have a Python program as a mere tool.
  const isOnlyPython = folder.text('package.json') === null && folder.text('index.html') === null;
  const others =
    isFormer === true ? [] : [named(['run', 'index']), isOnlyPython ? programsAtTop(folder) : []];
  for (const paths of [named(usualNames), ...others])
    for (const find of isFormer === true ? [createdIn] : [createdIn, assignedIn])
      for (const path of paths) {
        const text = folder.text(path) ?? '';
        const found = find(text, packages);
        if (found !== null) return { ...found, module: moduleOf(path, text) };
      }
  return null;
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

const serverCall = /^\s*(?!subprocess\.|asyncio\.)\w+\.run\(/;

/** Warns of a setup that only runs if a file is started as a program. `start` imports the application instead. */
export function skippedSetup(folder: Folder, start: string, options: RecipeOptions): string[] {
  const { suggest, startCommand, migrateCommand } = options;
  if (
    (startCommand ?? migrateCommand ?? processesOf(folder).get('release')) !== undefined ||
    !/^(?:guni|uvi)corn /.test(start)
  )
    return [];
  return programsAtTop(folder).flatMap((path) => {
    const lines = mainBlockOf(folder.text(path) ?? '');
    const end = lines.findIndex((one) => serverCall.test(one));
    // Cutting off the server's call may leave a block without a body, or a `try` without its end.
    const setup = lines
      .slice(0, Math.max(0, end))
      .join('\n')
      .replace(/(?:\n.*:)+$/, '')
      .replace(/\btry:(?![^]*\b(?:except|finally)\b)/g, 'if True:');
    const call = /[\w.]*(?:create|init|setup|migrat|makedirs|mkdir|db|table)[\w.]*\(/i.exec(
      setup.replaceAll('create_app(', ''),
    )?.[0];
    if (call === undefined) return [];
    const module = path.replace(/\.py$/, '');
    const command = `python -c ${shellWord(`import ${module} as m; exec(${JSON.stringify(setup)}, vars(m))`)}`;
    const fix = mayDelete(folder, setup)
      ? `They may delete data, so run them only once: ${execCommand(options)} web ${command}`
      : 'If they keep existing data, run them at each start: ' +
        suggest(`--start-command ${shellWord(`${command} && ${start}`)}`);
    return (
      `${path} calls ${call}) under \`if __name__ == "__main__"\`, and a server for production skips those lines. ` +
      `${fix}; to end this warning: ${suggest('--migrate-command none')}`
    );
  });
}

function mayDelete(folder: Folder, setup: string): boolean {
  const files = pathsIn(folder).filter((one) => /\.(?:py|sql)$/.test(one) && !one.includes('test'));
  const functions = files.flatMap((one) => [
    ...(folder.text(one) ?? '').matchAll(/^def (\w+\().*(?:\n(?:[ \t].*)?)*/gm),
  ]);
  const called = functions.flatMap(([body, name = '']) =>
    setup.includes(name) ? body.replace(/on delete/gi, '') : [],
  );
  return (
    /drop|delete|remove|reset|unlink|rmtree/i.test([setup, ...called].join()) ||
    files.some((one) => tableDrop.test(folder.text(one) ?? ''))
  );
}

/** The lines under `if __name__ == "__main__"`, without their common indentation and without comments. */
function mainBlockOf(text: string): string[] {
  const block = /^if __name__ *== *['"]__main__['"] *:.*((?:\n(?:[ \t#].*)?)*)/m.exec(text)?.[1] ?? '';
  const lines = block.split('\n').filter((one) => /^\s*[^\s#]/.test(one));
  return lines.map((one) => one.slice(lines[0]?.search(/\S/)));
}
