import { checkoutOf } from '../workspace.ts';
import type { Intended } from './rule.ts';

/** The questions that Flotilla answers differently on purpose. */
export const ofAnswers: readonly Intended[] = [
  {
    quote: '`service inspect` shows a tag without its digest.',
    explains: ({ docker, ours }) => docker.replaceAll('@sha256:ID', '') === ours,
  },
  {
    quote: 'Some harmless calls that Docker refuses succeed',
    explains: ({ ours }, { docker }) =>
      (ours === '' && docker.stderr.includes('nothing found in stack')) ||
      (/^(?:<no value>|completed)$/.test(ours) &&
        /nil pointer evaluating|map has no entry/.test(docker.stderr)),
  },
  {
    quote: '`monitor` is 0 s by default',
    explains: ({ docker, ours }) =>
      ['updating completed', 'rollback_started rollback_completed'].includes(`${docker} ${ours}`),
  },
  {
    quote: '`service ps` numbers the containers of a global service',
    explains: ({ docker, ours }, { step }) =>
      /^ask (?:service|stack) ps /.test(step) && docker.replaceAll('.ID', '.1') === ours,
  },
  {
    quote: '`service ls` also shows the ports with `mode: host`',
    explains: ({ docker, ours }, turn) => {
      const inHostMode = Object.values(checkoutOf(turn.workspace).model.services).flatMap(
        ({ ports = [] }) =>
          ports.flatMap((one) => (one.mode === 'host' ? `*:${one.published}->${one.target}/tcp` : [])),
      );
      const shown = ours.replaceAll('127.0.0.1:', '*:');
      return (
        turn.step.endsWith('{{.Ports}}') &&
        inHostMode.reduce((text, one) => text.replace(one, ''), shown) === docker
      );
    },
  },
  {
    quote: 'The secrets and configs of a stack lack the label',
    explains: ({ ours }, { step }) => ours === '' && /^ask (?:secret|config) ls .* -f label=/.test(step),
  },
];
