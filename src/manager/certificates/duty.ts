import { certificateNeeds } from '../../cluster/certificates/needs.ts';
import { recordOf } from '../../cluster/state/records.ts';
import { internalCas, onlyKey } from '../../model/ingress/certificate.ts';
import type { Duty } from '../runner.ts';
import type { IssuerParts } from './issuer.ts';

/** Loads the issuer as soon as there are certificates to get or to remove. */
export function certificateDuty(parts: IssuerParts): Duty {
  return {
    // NOTE: every host with a stored certificate has had one of the internal CA.
    isNeeded: (objects, view) =>
      objects.some(({ kind }) => kind === 'service' || kind === 'record') &&
      (recordOf(view, internalCas, onlyKey) !== null || certificateNeeds(view).size > 0),
    load: async ({ signal }) => [(await import('./issuer.ts')).issuer(parts, signal)],
  };
}
