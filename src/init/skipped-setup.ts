import { shellWord } from '../base/shell-word.ts';
import { processesOf } from './command.ts';
import { tableDrop } from './database-doubts.ts';
import { programsAtTop } from './python-application.ts';
import { execCommand, type Folder, pathsIn, type RecipeOptions } from './recipe.ts';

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
