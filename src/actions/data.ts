import {
  createData,
  type DataSummary,
  inspectData,
  labelData,
  listData,
  removeData,
} from '../api/data.ts';
import type { ConfigObject, SecretObject } from '../model/objects.ts';
import { type Action, managerAction } from './action.ts';
import { ownershipOfNew } from './access/owners.ts';
import { dataOf, findData } from '../cluster/decide/data.ts';

/** Secrets and configs. */
export const dataActions: readonly Action[] = [
  managerAction(listData, async ({ queries }, { kind }) => {
    const used = new Set(queries.all('service').flatMap(({ refs }) => Object.values(refs[`${kind}s`])));
    return dataOf(queries.view(), kind).map((one) => ({ ...summaryOf(one), isInUse: used.has(one.id) }));
  }),
  managerAction(inspectData, async ({ queries }, { kind, name }) => {
    const found = findData(queries.view(), kind, name);
    // NOTE: the content of a secret only leaves the store to nodes with a container that uses it.
    return { ...summaryOf(found), ...(kind === 'config' ? { dataBase64: found.dataBase64 } : {}) };
  }),
  managerAction(createData, async (context, { kind, body }, caller) => ({
    id: await context.resources.createData({
      kind,
      ...body,
      labels: body.labels ?? {},
      ...ownershipOfNew(context, body.name, caller),
    }),
  })),
  managerAction(labelData, async ({ resources }, { kind, name, body }) => {
    await resources.labelData({ kind, name, ...body });
    return null;
  }),
  managerAction(removeData, async ({ resources }, { kind, name }) => {
    await resources.removeData(kind, name);
    return null;
  }),
];

function summaryOf(one: SecretObject | ConfigObject): DataSummary {
  const { id, version, name, projectName, labels, createdMs, updatedMs } = one;
  return { id, version, name, projectName, labels, createdMs, updatedMs };
}
