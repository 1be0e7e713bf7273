import type { ReactNode } from 'react';
import { fieldOf } from '../../parts/dialog.tsx';
import { Field } from '../../parts/fields.tsx';

const commands = {
  print: {
    label: 'Command that prints a dump',
    placeholder: 'pg_dumpall -U postgres',
    about: "Optional. Its output is saved instead of the volume's files, and nothing pauses.",
  },
  load: {
    label: 'Command that loads the dump',
    placeholder: 'psql -U postgres',
    about: 'It reads the dump from its standard input. The present data is not kept.',
    required: true,
  },
};

/** A shell command that runs in a container with the volume. */
export function DumpFields({
  verb,
  present,
}: {
  readonly verb: keyof typeof commands;
  readonly present?: { readonly command?: string | undefined; readonly container?: string | undefined };
}): ReactNode {
  return (
    <div className="pair">
      <Field name="command" defaultValue={present?.command} {...commands[verb]} />
      <Field
        label="Container"
        name="container"
        defaultValue={present?.container}
        about="Where the command runs, if several containers have the volume."
      />
    </div>
  );
}

export function dumpOf(form: FormData): { readonly command?: string; readonly container?: string } {
  const [command, container] = [fieldOf(form, 'command').trim(), fieldOf(form, 'container').trim()];
  return { ...(command && { command }), ...(container && { container }) };
}
