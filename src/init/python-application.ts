import { shellWord } from '../base/shell-word.ts';
import type { Folder, RecipeOptions } from './recipe.ts';

/** An application of WSGI or ASGI in the sources. `name`: its variable, or the call that creates it. */
export type PythonApplication = {
  readonly module: string;
  readonly name: string;
  readonly isAsync: boolean;
};

const usualNames = 'wsgi asgi app main server application api __init__ run index'.split(' ');

/** Searches the usual files, and then the others at the top. `packages`: the text of the project's list. */
export function applicationIn(folder: Folder, packages: string): PythonApplication | null {
  const below = (dir: string): string[] =>
    folder.names(`${dir}.`).flatMap((one) => (/^(?!tests?$)\w+$/.test(one) ? `${dir}${one}/` : []));
  const usual = ['', ...below(''), ...below('src/')].flatMap((dir) =>
    usualNames.map((one) => `${dir}${one}.py`),
  );
  // Beside a package.json, such a file may be a mere tool.
  const paths = [...usual, ...(folder.text('package.json') === null ? programsAtTop(folder) : [])];
  const files = paths.map((path) => ({ path, text: folder.text(path) ?? '' }));
  for (const { path, text } of files) {
    const module = moduleOf(path, text);
    const [, name, kind] =
      /^(\w+)(?:: *\w+)? *= *(?:\w+\.)?(Flask|Bottle|FastAPI|Starlette|Quart)\(/m.exec(text) ?? [];
    if (name !== undefined) return { module, name, isAsync: kind !== 'Flask' && kind !== 'Bottle' };
    // A factory that needs arguments can only be called by the project itself.
    if (/^def create_app\(\s*(?:[)*]|[^,)]*=)/m.test(text) && /(?:Flask|FastAPI)\(/.test(text))
      return { module, name: 'create_app()', isAsync: !text.includes('Flask(') };
  }
  if (!/flask|fastapi/i.test(packages)) return null;
  for (const { path, text } of files) {
    const name = /^(app|application)(?:: *\w+)? *= *(?:\w+\.)?[a-z]+_app(?:lication)?\(/m.exec(
      text,
    )?.[1];
    if (name !== undefined)
      return { module: moduleOf(path, text), name, isAsync: /fastapi/i.test(packages) };
  }
  return null;
}

function programsAtTop(folder: Folder): string[] {
  return folder.names('.').filter((one) => /^(?!test|conftest)[a-z]\w*\.py$/i.test(one));
}

/** `src` is on the search path, but a file in it that has relative imports needs it as its package. */
function moduleOf(path: string, text: string): string {
  const isOfPackage = /^src\/\w+\.py$/.test(path) && /^\s*from \./m.test(text);
  return (isOfPackage ? path : path.replace(/^src\//, ''))
    .replace(/(?:\/__init__)?\.py$/, '')
    .replaceAll('/', '.');
}

const serverCall = /^\w+\.run\(/;

/** Warns of a setup that only runs if a file is started as a program. `start` imports the application instead. */
export function skippedSetup(
  folder: Folder,
  start: string,
  { suggest, startCommand, migrateCommand }: RecipeOptions,
): string[] {
  if ((startCommand ?? migrateCommand) !== undefined || !/^(?:guni|uvi)corn /.test(start)) return [];
  return programsAtTop(folder).flatMap((path) => {
    const lines = mainBlockOf(folder.text(path) ?? '');
    const end = lines.findIndex((one) => serverCall.test(one));
    const setup = lines.slice(0, Math.max(0, end)).join('\n');
    const call = /[\w.]*(?:create|init|setup|migrat|makedirs|mkdir|db|table)[\w.]*\(/i.exec(
      setup.replaceAll('create_app(', ''),
    )?.[0];
    if (call === undefined) return [];
    const module = path.replace(/\.py$/, '');
    const code = `import ${module} as m; exec(${JSON.stringify(setup)}, vars(m))`;
    return (
      `${path} calls ${call}) under \`if __name__ == "__main__"\`, which a server for production skips. ` +
      'If those lines keep existing data, run them at each start: ' +
      suggest(`--start-command ${shellWord(`python -c ${shellWord(code)} && ${start}`)}`)
    );
  });
}

/** The lines under `if __name__ == "__main__"`, without their common indentation and without comments. */
function mainBlockOf(text: string): string[] {
  const block = /^if __name__ *== *['"]__main__['"] *:.*((?:\n(?:[ \t#].*)?)*)/m.exec(text)?.[1] ?? '';
  const lines = block.split('\n').filter((one) => /^\s*[^\s#]/.test(one));
  return lines.map((one) => one.slice(lines[0]?.search(/\S/)));
}
