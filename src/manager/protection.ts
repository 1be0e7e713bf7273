import { protectionOf } from '../cluster/decide/locations/protection.ts';
import { type LoneImage, loneImagesOf } from '../cluster/decide/lone-images.ts';
import { allOf, servicesOfProject } from '../cluster/state/view.ts';
import { type Protection, riskText } from '../model/backups/protection.ts';
import type { ChangeEvent } from '../model/progress.ts';
import type { Records } from './records.ts';

/** This is not among the queries, so that its code is only loaded on demand. */
export function describeProtection(records: Records, projectName: string): Protection {
  return protectionOf(records.read(), projectName);
}

export type { LoneImage };

/** Those of one application, or of all. */
export function loneImages(records: Records, projectName?: string): LoneImage[] {
  const view = records.read();
  const services =
    projectName === undefined ? allOf(view, 'service') : servicesOfProject(view, projectName);
  return loneImagesOf(view, services);
}

/** For the end of a deployment, when the anonymous volumes of its images are known. */
export function failoverWarnings(records: Records, projectName: string): ChangeEvent[] {
  return describeProtection(records, projectName)
    .risks.filter((one) => one.defeatsFailover)
    .map((one) => ({
      kind: 'warning',
      code: 'CLUSTER_STANDBY_LIMITED',
      message: `a standby copy is not enough: ${riskText(one)}`,
    }));
}
