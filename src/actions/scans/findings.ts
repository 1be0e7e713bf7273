import { compareText } from '../../base/compare-text.ts';
import {
  isRecord,
  type JsonRecord,
  listIn,
  parseTrustedJson,
  recordIn,
  textIn,
  textsIn,
} from '../../base/record.ts';
import { type Finding, rankOf, severities } from '../../model/supply-chain/vulnerability.ts';

/** Reads the output of `grype -o json`, the most severe first. null if it is something else. */
export function findingsOf(json: string): Finding[] | null {
  const output = parseTrustedJson(json);
  const matches = isRecord(output) ? listIn(output, 'matches') : null;
  if (matches === null || !matches.every(isRecord)) return null;
  const keyOf = (one: Finding): string => `${one.package} ${one.version} ${one.id} ${one.path}`;
  return matches
    .map(findingOf)
    .sort((a, b) => rankOf(b.severity) - rankOf(a.severity) || compareText(keyOf(a), keyOf(b)));
}

function findingOf(match: JsonRecord): Finding {
  const vulnerability = recordIn(match, 'vulnerability') ?? {};
  const artifact = recordIn(match, 'artifact') ?? {};
  const id = textIn(vulnerability, 'id');
  const related = recordsIn(match, 'relatedVulnerabilities').map((one) => textIn(one, 'id'));
  const severity = textIn(vulnerability, 'severity').toLowerCase();
  return {
    id,
    aliases: [...new Set(related)].filter((one) => one !== id),
    severity: severities.find((one) => one === severity) ?? 'unknown',
    package: textIn(artifact, 'name'),
    version: textIn(artifact, 'version'),
    type: textIn(artifact, 'type'),
    fixedIn: textsIn(recordIn(vulnerability, 'fix') ?? {}, 'versions'),
    path: textIn(recordsIn(artifact, 'locations')[0] ?? {}, 'path'),
    url: textIn(vulnerability, 'dataSource'),
  };
}

function recordsIn(from: JsonRecord, key: string): JsonRecord[] {
  return (listIn(from, key) ?? []).filter(isRecord);
}
