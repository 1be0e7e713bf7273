import { isRecord } from './record.ts';

const hidden = '••••••••';
const secretName = /pass|pwd|pw$|secret|token|key|credential|private|auth|salt|dsn/i;

/**
 * A definition without the values that look like secrets: those of variables, labels and flags with a telling name,
 * and passwords in URLs. It keeps them off screens; whoever may read a definition can still get them from the API.
 */
export function hideSecrets<T>(value: T): T;
export function hideSecrets(value: unknown): unknown {
  if (typeof value === 'string') return hideInText(value);
  if (Array.isArray(value))
    return value.map((one: unknown, index) => {
      const before: unknown = value[index - 1];
      return typeof before === 'string' && /^--[\w-]+$/.test(before) && isSecretName(before)
        ? hidden
        : hideSecrets(one);
    });
  if (!isRecord(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, one]) => [
      name,
      typeof one === 'string' && one !== '' && isSecretName(name) ? hidden : hideSecrets(one),
    ]),
  );
}

export function isSecretName(name: string): boolean {
  return secretName.test(name) && !/[_-](file|path)$/i.test(name);
}

function hideInText(text: string): string {
  return text
    .replace(/(:\/\/[^/:@\s]*:)[^/\s]+@/g, `$1${hidden}@`)
    .replace(/(?<![\w.-])([\w.-]+)=("[^"]*"|'[^']*'|\S+)/g, (all, name: string) =>
      isSecretName(name) ? `${name}=${hidden}` : all,
    );
}

/**
 * Hides what follows a space or `=` in the name of a program, wherever `text` quotes that name. Such a name is a line
 * for a shell that was given as one word, as in `PGPASSWORD=secret`.
 */
export function hideInProgram(text: string, program: string): string {
  const shown = program.replace(/([\s=]).+/s, '$1***');
  const quoted = (one: string): string => JSON.stringify(one).slice(1, -1);
  return text.replaceAll(quoted(program), () => quoted(shown)).replaceAll(program, () => shown);
}
