import { forgetDnsName, keepDnsName, listDnsNames } from '../../api/dns-records.ts';
import { type Action, managerAction } from '../action.ts';

const load = (): Promise<typeof import('./names.ts')> => import('./names.ts');

/** The names whose records the leader keeps. Their code is loaded by the first call. */
export const dnsRecordActions: readonly Action[] = [
  managerAction(listDnsNames, async (context) => (await load()).list(context)),
  managerAction(keepDnsName, async (context, input, { signal }) =>
    (await load()).keep(context, input, signal),
  ),
  managerAction(forgetDnsName, async (context, { name }) => (await load()).forget(context, name)),
];
