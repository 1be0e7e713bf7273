import type { Operation } from '../../api/operation.ts';
import { isRecord, recordIn, textIn } from '../../base/record.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { plainLine } from '../print/plain-text.ts';

type Printing = Pick<CliContext, 'err' | 'messages'>;

/** Prints a line about a command on standard error, in the format of its other messages. */
export function note({ err, messages }: Printing, message: string): void {
  void err.write(`${messages.isJson ? JSON.stringify({ info: true, message }) : plainLine(message)}\n`);
}

/** The application that a call changes: '' if it names none, and null if it changes nothing. */
export function changedProject({ method, isQuery }: Operation, input: unknown): string | null {
  if (method === 'GET' || isQuery === true || !isRecord(input)) return null;
  const { dryRun, isDryRun } = recordIn(input, 'body') ?? {};
  return dryRun === true || isDryRun === true ? null : textIn(input, 'project');
}

/** Wraps the client of another machine, so that it names that machine once, before its first change. */
export function announcing(client: ApiClient, title: string, context: Printing): ApiClient {
  let isAnnounced = false;
  const announce = (project: string): void => {
    if (!isAnnounced) note(context, project === '' ? `On ${title}` : `${project} on ${title}`);
    isAnnounced = true;
  };
  const noted = <Input>(operation: Operation, input: Input): Input => {
    const project = changedProject(operation, input);
    if (project !== null) announce(project);
    return input;
  };
  return {
    ...client,
    machine: { title, announce },
    call: (operation, input, signal) => client.call(operation, noted(operation, input), signal),
    events: (operation, input, signal) => client.events(operation, noted(operation, input), signal),
    bytes: (operation, input, signal) => client.bytes(operation, noted(operation, input), signal),
    // The standard error of `exec` and `attach` is that of the program, which a script may read.
    connect: (operation, input, signal) =>
      client.connect(operation, context.err.isTty ? noted(operation, input) : input, signal),
  };
}
