import { Check, CircleAlert, Copy, Info, TriangleAlert } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { pageHintOf } from '../data/hints.ts';
import type { Problem } from '../data/problem.ts';
import { withLocalDates } from '../data/format.ts';

const icons = { bad: CircleAlert, warn: TriangleAlert, info: Info, good: Check };

export function Note({
  tone,
  children,
}: {
  readonly tone: keyof typeof icons;
  readonly children: ReactNode;
}): ReactNode {
  const Icon = icons[tone];
  return (
    <div className={`note ${tone}`} role={tone === 'bad' ? 'alert' : undefined}>
      <Icon />
      <div>{children}</div>
    </div>
  );
}

/** An error with its hint, and with those of its reasons. `children`: what the user can do. */
export function ProblemNote({
  problem,
  children,
}: {
  readonly problem: Problem;
  readonly children?: ReactNode;
}): ReactNode {
  const reasons = (problem.reasons ?? []).filter((one) => one.message !== problem.message);
  return (
    <Note tone="bad">
      {[problem, ...reasons]
        .map((one) => ({ ...one, hint: pageHintOf(one) }))
        .map(({ message, hint }, index) => (
          <p key={index}>
            <strong>{withLocalDates(sentence(message.split('\n', 1)[0] ?? ''))}</strong>
            {message.includes('\n') && <samp>{message.slice(message.indexOf('\n') + 1)}</samp>}
            {hint && <small>{withCode(hint)}</small>}
          </p>
        ))}
      {children && <div className="actions">{children}</div>}
    </Note>
  );
}

/** The daemon's messages are written to follow `error:`. Those that begin with a name keep it as it is. */
export function sentence(text: string): string {
  const isWord =
    /^(the|this|these|that|an?|no|nothing|you|your|too|there|it|service|container|node|revision|run|signing|only)\s/.test(
      text,
    );
  const begun = isWord ? text.charAt(0).toUpperCase() + text.slice(1) : text;
  return isWord && /^[^\n]*[\w)]$/.test(text) ? `${begun}.` : begun;
}

/** Shows what stands in backquotes as code, and the other dates as everywhere on the page. */
export function withCode(text: string): ReactNode {
  return text
    .split(/`([^`]+)`/)
    .map((part, index) => (index % 2 === 1 ? <code key={index}>{part}</code> : withLocalDates(part)));
}

/** A command to paste. */
export function Command({ text }: { readonly text: string }): ReactNode {
  const [isCopied, setCopied] = useState(false);
  const copy = (): void => void navigator.clipboard.writeText(text).then(() => setCopied(true));
  return (
    <div className="command">
      <code>{text}</code>
      <button type="button" className="quiet" aria-label={isCopied ? 'Copied' : 'Copy'} onClick={copy}>
        {isCopied ? <Check /> : <Copy />}
      </button>
    </div>
  );
}
