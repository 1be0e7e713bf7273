import { backupKey } from '../../../model/backups/backup-key.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import { standbyKey } from '../../../model/standby/policy.ts';
import { volumeKeysOf } from '../stack-refs.ts';
import type { ComparedChange, Harm } from './change.ts';

/** A key of a volume or a service that protects data, with its value now and after the change. */
type Protection = {
  readonly section: 'volumes' | 'services';
  readonly name: string;
  readonly key: typeof standbyKey | typeof backupKey;
  readonly before: unknown;
  readonly after: unknown;
};

/** Finds the standby copies and the recipes of backups that a rollback would remove. */
export function lostProtection(change: ComparedChange): Harm[] {
  return protectionsOf(change).flatMap((protection) => {
    const { section, name, key, before, after } = protection;
    const path = `${section}.${name}.${key}`;
    if (!before || after || !change.isRollbackOf(path)) return [];
    return {
      code: 'CLUSTER_ROLLBACK_RISK',
      path,
      message: `the former code lacks ${key} for ${name}, which protects its data`,
      hint: `to remove it, deploy a compose file without ${key}`,
      spare: {
        part: `${key} of ${name}`,
        apply: (deployment) => withProtection(deployment, protection),
      },
    };
  });
}

function protectionsOf({ deployment, present, next, history }: ComparedChange): Protection[] {
  const ofVolumes = [...new Set([...next.values()].flatMap(volumeKeysOf))].flatMap((name) => {
    const [before, after] = [history[0]?.volumes[name], deployment.project.volumes?.[name]];
    if (before === undefined || after === undefined || before.name !== after.name) return [];
    return ([standbyKey, backupKey] as const).map((key): Protection => ({
      section: 'volumes',
      name,
      key,
      before: before[key],
      after: after[key],
    }));
  });
  const ofServices = present.flatMap(({ name, spec }): Protection[] => {
    const after = next.get(name);
    return after
      ? [
          {
            section: 'services',
            name,
            key: standbyKey,
            before: spec[standbyKey],
            after: after[standbyKey],
          },
        ]
      : [];
  });
  return [...ofVolumes, ...ofServices];
}

function withProtection(
  deployment: PreparedDeployment,
  { section, name, key, before }: Protection,
): PreparedDeployment {
  const { project } = deployment;
  const entries = { ...project[section], [name]: { ...project[section]?.[name], [key]: before } };
  return { ...deployment, project: { ...project, [section]: entries } };
}
