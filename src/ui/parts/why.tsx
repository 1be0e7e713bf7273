import type { ReactNode } from 'react';
import { explainServices } from '../../api/projects.ts';
import { hideSecrets } from '../../base/hide-secrets.ts';
import { paragraphsOf } from '../data/explanation.ts';
import { useQuery } from '../data/query.ts';
import type { Service } from '../data/status.ts';
import { withCode } from './notes.tsx';
import { Loaded } from './page.tsx';

/** The answer of `flotilla why`. `isBrief`: only what fits on a card. */
export function Why({
  service,
  isBrief = false,
}: {
  readonly service: Service;
  readonly isBrief?: boolean;
}): ReactNode {
  const input = { project: service.projectName, service: [service.serviceName] };
  const result = useQuery(explainServices, input, { kinds: ['service'], everyMs: 1_500 });
  return (
    <Loaded result={result}>
      {([found]) => {
        const shown = paragraphsOf((isBrief ? found?.brief : undefined) ?? found?.lines ?? []);
        return (
          <ul className="why">
            {shown.map(({ text, output }, index) => (
              <li key={index}>
                {withCode(hideSecrets(text))}
                {output.length > 0 && <pre>{output.join('\n')}</pre>}
              </li>
            ))}
          </ul>
        );
      }}
    </Loaded>
  );
}
