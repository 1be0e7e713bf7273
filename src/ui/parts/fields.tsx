import type { InputHTMLAttributes, ReactNode, TextareaHTMLAttributes } from 'react';
import { fieldOf } from './dialog.tsx';

type Labels = { readonly label: string; readonly about?: ReactNode };

/** A labelled input of a form. */
export function Field({
  label,
  about,
  ...input
}: Labels & InputHTMLAttributes<HTMLInputElement>): ReactNode {
  return (
    <label>
      {label}
      {/* Browsers ignore "off" for passwords, and would fill in the user's own access token. */}
      <input autoComplete={input.type === 'password' ? 'new-password' : 'off'} {...input} />
      {about && <small>{about}</small>}
    </label>
  );
}

/** The same for several lines. */
export function TextField({
  label,
  about,
  ...input
}: Labels & TextareaHTMLAttributes<HTMLTextAreaElement>): ReactNode {
  return (
    <label>
      {label}
      <textarea rows={3} autoComplete="off" spellCheck={false} {...input} />
      {about && <small>{about}</small>}
    </label>
  );
}

/** Fields that most users leave empty. */
export function MoreFields({
  title,
  isOpen,
  children,
}: {
  readonly title: string;
  readonly isOpen?: boolean;
  readonly children: ReactNode;
}): ReactNode {
  return (
    // A browser can only point at a wrong field that is in view.
    <details open={isOpen} onInvalidCapture={(event) => (event.currentTarget.open = true)}>
      <summary>{title}</summary>
      <div className="more-fields">{children}</div>
    </details>
  );
}

export function Choice({ children, ...input }: InputHTMLAttributes<HTMLInputElement>): ReactNode {
  return (
    <label className="choice">
      <input type="checkbox" {...input} />
      <span>{children}</span>
    </label>
  );
}

/** The words of a field, separated by commas or spaces. */
export function wordsOf(form: FormData, name: string): string[] {
  return fieldOf(form, name)
    .split(/[\s,]+/)
    .filter((one) => one !== '');
}
