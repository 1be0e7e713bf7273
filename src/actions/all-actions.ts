import { userActions } from './access/users.ts';
import { certificateActions } from './certificates.ts';
import { betweenNodeActions } from './cluster/between-nodes.ts';
import { nodeActions } from './cluster/nodes.ts';
import { storeActions } from './cluster/store.ts';
import { swarmSettingActions } from './cluster/swarm-settings.ts';
import { swarmActions } from './cluster/swarm.ts';
import { containerCommandActions } from './containers/container-commands.ts';
import { containerFileActions } from './containers/container-files.ts';
import { containerProcessActions } from './containers/container-processes.ts';
import { containerActions } from './containers/containers.ts';
import { execAction } from './containers/exec.ts';
import { ownProcessActions } from './containers/own-processes.ts';
import { connectToPortAction } from './containers/port-forward.ts';
import { runActions } from './containers/runs.ts';
import { historyActions } from './history/actions.ts';
import { dataActions } from './data.ts';
import type { Actions } from './dispatch.ts';
import { buildActions } from './images/builds.ts';
import { imageTransferActions } from './images/image-transfers.ts';
import { imageActions } from './images/images.ts';
import { sharedImageActions } from './images/shared-images.ts';
import { ingressActions } from './ingress/actions.ts';
import { logActions } from './logs/container-output.ts';
import { trafficActions } from './networks/traffic.ts';
import { networkActions } from './networks/networks.ts';
import { overrideActions } from './revisions/overrides.ts';
import { dnsRecordActions } from './dns-records/actions.ts';
import { notificationActions } from './notifications/actions.ts';
import { imagePolicyActions } from './policy/actions.ts';
import { problemActions } from './problems/actions.ts';
import { deployActions } from './projects/deploy.ts';
import { ownDirActions } from './own-dirs/on-node.ts';
import { dataOnNodeActions } from './projects/data-on-node.ts';
import { listPathAction } from './projects/missing-files.ts';
import { projectFileActions } from './project-files/actions.ts';
import { nodeTagActions } from './images/node-tags.ts';
import { surveyAction } from './machine-survey/action.ts';
import { checkNeedsAction } from './projects/needs.ts';
import { newerImageActions } from './projects/newer-images.ts';
import { projectActions } from './projects/projects.ts';
import { rebalanceAction } from './projects/rebalance.ts';
import { serviceDetailActions } from './projects/service-details.ts';
import { serviceActions } from './projects/services.ts';
import { recoveryActions } from './recovery/actions.ts';
import { revisionActions } from './revisions/actions.ts';
import { sourceActions } from './projects/sources.ts';
import { scheduleActions } from './schedules/actions.ts';
import { standbyActions } from './standby/actions.ts';
import { storageActions } from './storage/actions.ts';
import { systemActions } from './system.ts';
import { dockerImportActions } from './docker-import/actions.ts';
import { appBackupActions } from './app-backups/actions.ts';
import { volumeDataActions } from './volume-data/actions.ts';
import { volumeActions } from './volumes.ts';
import { createContainerAction } from './containers/create-container.ts';
import { preparedExecActions } from './containers/prepared-execs.ts';
import { watchActions } from './containers/watch-container.ts';
import { eventActions } from './events/watch-events.ts';
import { webActions } from './web.ts';
import { permitActions } from './confine/permit-actions.ts';
import { gitActions } from './git/actions.ts';
import { loadImagesAction } from './images/load-images.ts';
import { databaseActions } from './databases/actions.ts';

/** An action for every operation of src/api. */
export const allActions: Actions = {
  all: [
    ...appBackupActions,
    ...databaseActions,
    ...recoveryActions,
    ...dockerImportActions,
    ...betweenNodeActions,
    ...buildActions,
    ...certificateActions,
    checkNeedsAction,
    surveyAction,
    ...nodeTagActions,
    connectToPortAction,
    ...containerActions,
    ...containerCommandActions,
    ...containerFileActions,
    ...containerProcessActions,
    createContainerAction,
    ...preparedExecActions,
    ...watchActions,
    ...eventActions,
    ...dataActions,
    ...deployActions,
    execAction,
    ...gitActions,
    ...permitActions,
    ...imageActions,
    ...imagePolicyActions,
    ...imageTransferActions,
    loadImagesAction,
    ...ingressActions,
    listPathAction,
    ...ownDirActions,
    ...dataOnNodeActions,
    ...projectFileActions,
    ...logActions,
    ...networkActions,
    ...trafficActions,
    ...newerImageActions,
    ...nodeActions,
    ...notificationActions,
    ...dnsRecordActions,
    ...overrideActions,
    ...problemActions,
    ...projectActions,
    rebalanceAction,
    ...runActions,
    ...scheduleActions,
    ...serviceActions,
    ...serviceDetailActions,
    ...sharedImageActions,
    ...sourceActions,
    ...revisionActions,
    ...storageActions,
    ...storeActions,
    ...swarmActions,
    ...swarmSettingActions,
    ...systemActions,
    ...historyActions,
    ...userActions,
    ...webActions,
    ...volumeActions,
    ...volumeDataActions,
    ...standbyActions,
  ],
  direct: ownProcessActions,
};
