import { type EventMessage, eventTypes } from '../../api/events.ts';
import { timeFlag } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { followEvents } from '../follow-events.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { eventText } from '../print/event-text.ts';
import { compileTemplate } from '../print/go-template.ts';
import { collectText, readFilters } from '../filters.ts';
import { dockerEvent, eventFilters, matchesEvent } from '../../docker/events.ts';
import { capital } from '../print/human.ts';

export const eventsCommand: Definition = defineCommand('events', runEvents, (command) =>
  command
    .description('Show what happens to containers, images, networks, volumes and services')
    .option('-f, --filter <filter>', `Filter output: ${eventFilters.join(', ')}`, collectText)
    .option('--format <format>', "json or 'TEMPLATE', a Go template")
    .option('--since <string>', 'Also show past events since a timestamp, or a time ago ("42m")')
    .option('--until <string>', 'Stream events until this timestamp'),
);

async function runEvents({ options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], eventFilters);
  filters.checkOneOf('type', eventTypes);
  const format = options['format'] === undefined ? null : String(options['format']);
  const template = format === null || format === 'json' ? null : compileTemplate(format);
  const lineOf = (event: EventMessage): string => {
    if (format === null) return eventText(event);
    return `${template === null ? JSON.stringify(fieldsOf(event)) : template(fieldsOf(event))}\n`;
  };
  const nowMs = context.nowMs();
  await followEvents(context, {
    sinceMs: timeFlag('--since', options['since'], nowMs),
    untilMs: timeFlag('--until', options['until'], nowMs),
    onEvent: (event) => {
      if (matchesEvent(event, filters)) context.out.write(lineOf(event));
    },
  });
}

/** Templates have the names of Docker's fields, some of which differ from those in its JSON. */
function fieldsOf(event: EventMessage): object {
  const json = dockerEvent(event);
  const fields = Object.entries(json).map(([key, value]) => [key === 'id' ? 'ID' : capital(key), value]);
  return Object.defineProperty(Object.fromEntries(fields), 'toJSON', { value: () => json });
}
