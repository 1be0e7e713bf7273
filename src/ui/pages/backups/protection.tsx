import type { ReactNode } from 'react';
import { getStatus } from '../../../api/status.ts';
import { riskText, lossText } from '../../../model/backups/protection.ts';
import { useQuery } from '../../data/query.ts';
import { Ago } from '../../parts/marks.tsx';
import { Section } from '../../parts/page.tsx';

export function Protection({ project }: { readonly project: string }): ReactNode {
  const protection = useQuery(getStatus, { project }, { everyMs: 15_000 }).data?.protection;
  if (protection === undefined) return null;
  const { unsaved, warnings = [], provedMs, risks } = protection;
  const loss = lossText(protection, Date.now());
  return (
    <Section title="Protection">
      <p>
        <strong>Data without a scheduled backup:</strong> {unsaved.join(', ') || 'none'}
      </p>
      {warnings.length > 0 && (
        <p>
          <strong>Warnings of the last backup:</strong> {warnings.join('; ')}
        </p>
      )}
      <p>
        <strong>Last proved restore:</strong> {provedMs === null ? 'never' : <Ago timeMs={provedMs} />}
      </p>
      {loss !== null && (
        <p>
          <strong>A restore now would lose:</strong> {loss}
        </p>
      )}
      <p>
        <strong>Nodes that it can't do without:</strong> {risks.map(riskText).join('; ') || 'none'}
      </p>
    </Section>
  );
}
