import type { Notice, Notification } from '../../model/problems/notifications.ts';

/** One line. `sender`: the host name of the leader, which tells clusters apart. */
export function titleOf({ notices, omitted }: Notification, sender: string): string {
  const [first] = notices;
  const more = notices.length - 1 + omitted;
  return oneLine(
    `[${sender}] ${first === undefined ? '' : headOf(first)}${more > 0 ? `, and ${more} more` : ''}`,
  );
}

/** Plain text with a paragraph for each notice, as far as they fit into `bytesMax`. */
export function bodyOf({ notices, omitted }: Notification, bytesMax: number = Infinity): string {
  const paragraphs = notices.map(paragraphOf);
  for (let count = paragraphs.length; ; count -= 1) {
    const more = paragraphs.length - count + omitted;
    const rest = more === 0 ? [] : [`${more} more: see flotilla status`];
    const text = [...paragraphs.slice(0, count), ...rest].join('\n\n');
    if (count === 0 || Buffer.byteLength(text) <= bytesMax) return text;
  }
}

function headOf({ event, severity = 'warning', subject }: Notice): string {
  return `${(event === 'problem' ? severity : event).toUpperCase()} ${subject}`;
}

function paragraphOf(notice: Notice): string {
  const { event, text, fix, affects, sinceMs } = notice;
  const since = `${new Date(sinceMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
  const others = affects === undefined ? 0 : affects.count - affects.subjects.length;
  return [
    headOf(notice),
    event === 'resolved' ? `This has ended: ${text}` : text,
    ...(notice.output ?? []).map((line) => `> ${line}`),
    ...(event === 'problem' || event === 'resolved' ? [`Since: ${since}`] : []),
    ...(affects === undefined
      ? []
      : [`Affects: ${affects.subjects.join(', ')}${others > 0 ? `, and ${others} more` : ''}`]),
    ...(fix === undefined ? [] : [`Fix: ${fix}`]),
  ]
    .map(oneLine)
    .join('\n');
}

/** No name can begin a line of its own, or change the direction of the text. */
export function oneLine(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, ' ');
}
