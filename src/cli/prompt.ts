import { AppError } from '../base/app-error.ts';
import { type CliContext, ExitWith } from './context.ts';

const answerLengthMax = 64 * 1024;

/**
 * Asks the user for a line. `isHidden`: the input is not shown. Errors: CLI_USAGE if there is no terminal.
 */
export async function prompt(
  context: CliContext,
  question: string,
  { isHidden }: { readonly isHidden: boolean },
): Promise<string> {
  const { stdin } = context;
  if (!stdin.isTTY)
    throw new AppError({
      code: 'CLI_USAGE',
      message: `there is no terminal to prompt for "${question.replace(/[:?\s]+$/, '')}"`,
    });
  context.err.write(question);
  if (isHidden) stdin.setRawMode(true);
  try {
    return await readLine(stdin, isHidden);
  } finally {
    if (isHidden) {
      stdin.setRawMode(false);
      context.err.write('\n');
    }
  }
}

/** `[y/N]`: anything except yes means no. For commands with `--force`. Errors: CLI_USAGE. */
export async function confirm(context: CliContext, question: string): Promise<boolean> {
  if (!context.stdin.isTTY)
    throw new AppError({
      code: 'CLI_USAGE',
      message: 'there is no terminal to confirm the removal',
      hint: 'add --force',
    });
  return isYes(await prompt(context, question, { isHidden: false }));
}

/** Like `confirm`, for Docker's commands. Scripts answer those through a pipe: `yes | docker compose rm`. */
export async function confirmAsDocker(context: CliContext, question: string): Promise<boolean> {
  if (context.stdin.isTTY) return await confirm(context, question);
  await context.err.write(`${question}\n`);
  if (isYes(await readLine(context.stdin, false))) return true;
  throw new AppError({
    code: 'CLI_USAGE',
    message: 'there is no terminal to confirm the removal, and the input is not "y"',
    hint: 'add --force',
  });
}

/** The question of the `prune` commands, after a sentence or list of what they remove. Errors: CLI_USAGE. */
export async function confirmPrune(context: CliContext, warning: string): Promise<boolean> {
  return await confirmAsDocker(
    context,
    `WARNING! ${warning}\nAre you sure you want to continue? [y/N] `,
  );
}

function isYes(answer: string): boolean {
  return /^y(?:es)?$/i.test(answer.trim());
}

/** In raw mode, this function has to handle backspace and Ctrl-C. */
function readLine(stdin: NodeJS.ReadStream, isRaw: boolean): Promise<string> {
  return new Promise((resolve, reject) => {
    let line = '';
    const finish = (settle: () => void): void => {
      stdin.off('data', take);
      stdin.off('end', end);
      stdin.pause();
      settle();
    };
    const end = (): void => finish(() => resolve(line));
    const take = (chunk: Buffer | string): void => {
      for (const letter of chunk.toString()) {
        if (letter === '\n' || letter === '\r' || (isRaw && letter === '\x04'))
          return finish(() => resolve(line));
        if (isRaw && letter === '\x03') return finish(() => reject(new ExitWith(130)));
        if (isRaw && (letter === '\x7f' || letter === '\b')) line = line.slice(0, -1);
        else if (line.length < answerLengthMax) line += letter;
      }
    };
    stdin.on('data', take);
    stdin.on('end', end);
    stdin.resume();
  });
}
