import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { casesAboveLimits, casesAtLimits } from '../lab/limit-cases.ts';

/**
 * A limit of what reaches a manager names the cases of `make lab-limits` that try it: the most that is accepted, and
 * more than that (null: more is not refused). Any other one says why it is no concern of the store's event loop.
 */
type Reach =
  | { readonly at: keyof typeof casesAtLimits; readonly above: keyof typeof casesAboveLimits | null }
  | 'only the command reads it'
  | 'images and builds: streamed, or handled by another process'
  | 'a buffer or a log: no input is refused'
  | 'too small to take long';

const command = 'only the command reads it';
const images = 'images and builds: streamed, or handled by another process';
const buffer = 'a buffer or a log: no input is refused';
const tiny = 'too small to take long';

const reach: Readonly<Record<keyof typeof limits, Reach>> = {
  objectBytesMax: { at: 'variables', above: 'largerObject' },
  requestBytesMax: { at: 'secrets', above: 'largerRequest' },
  jsonValuesMax: { at: 'dependencies', above: 'moreValues' },
  jsonKeysMax: { at: 'dependencies', above: 'moreValues' },
  jsonCollectionsMax: { at: 'dependencies', above: 'moreValues' },
  dockerRequestBytesMax: tiny,
  dockerHeaderBytesMax: tiny,
  preparedExecsMax: buffer,
  untrustedRequestBytesMax: tiny,
  inputWindowBytes: buffer,
  logLineLengthMax: { at: 'logs', above: null },
  logBytesPerTurn: { at: 'logs', above: null },
  daemonLogBytesMax: buffer,
  replicasMax: { at: 'replicas', above: 'moreReplicas' },
  // The command gives a port one target in each container, so only a client of the API can exceed this limit.
  portTargetsMax: { at: 'portTargets', above: 'moreReplicas' },
  clusterRequestBytesMax: { at: 'request', above: 'largerRequest' },
  clusterRequestValuesMax: { at: 'dependencies', above: 'moreValues' },
  clusterServicesMax: { at: 'services', above: 'moreServices' },
  clusterContainersMax: { at: 'replicas', above: 'moreContainers' },
  clusterNetworksMax: { at: 'networks', above: 'moreNetworks' },
  clusterVolumesMax: { at: 'volumes', above: 'moreVolumes' },
  clusterDataFilesMax: { at: 'smallSecrets', above: 'moreSecrets' },
  clusterDataBytesMax: { at: 'secrets', above: 'largerSecrets' },
  clusterServicePortsMax: { at: 'servicePorts', above: 'fileFullOfPorts' },
  clusterPortsMax: { at: 'ports', above: 'morePorts' },
  nodeDefinitionValuesMax: { at: 'dependencies', above: 'moreDefinitions' },
  nodeVariablesMax: { at: 'labels', above: 'moreLabels' },
  nodeDefinitionBytesMax: { at: 'text', above: 'moreText' },
  loaderHeapBytesMax: command,
  composeFileBytesMax: command,
  storedSourceBytesMax: tiny,
  serviceUpdateTriesMax: command,
  dataFileBytesMax: { at: 'secrets', above: 'largerSecret' },
  projectFilesBytesMax: command,
  sentEntriesMax: command,
  askedContentsMax: images,
  listedFilesBytesMax: images,
  deployedFilesBytesMax: { at: 'files', above: null },
  deployedFilesUnpackedMax: { at: 'files', above: null },
  deployedPartBytesMax: { at: 'files', above: null },
  composeFileLexemesMax: command,
  composeDocumentsMax: command,
  composeNodesMax: { at: 'dependencies', above: null },
  composeValuesMax: { at: 'dependencies', above: 'moreValues' },
  composeTextMax: { at: 'text', above: 'moreText' },
  composeDepthMax: command,
  composeIncludesMax: command,
  composeExtendsMax: command,
  composePortsMax: { at: 'applicationPorts', above: 'fileFullOfPorts' },
  diagnosticsMax: buffer,
  diagnosticTextMax: buffer,
  dockerfileCharsMax: { at: 'dockerfile', above: null },
  dockerfileStagesMax: { at: 'dockerfile', above: null },
  buildCacheBytesMax: images,
  buildSecretBytesMax: images,
  buildContextEntriesMax: images,
  buildOutputBytesMax: images,
  manifestBytesMax: images,
  layerEntriesMax: images,
  layerPathBytesMax: images,
  containerPathBytesMax: images,
  layerBytesMax: images,
  layerRatioMax: images,
  layerBombBytesMin: images,
  imageLayersMax: images,
  pullLayersAtOnce: images,
  archiveEntriesMax: images,
  archiveImagesMax: images,
  pushLayersAtOnce: images,
  unpackersMax: images,
  downloadUnpackersMax: images,
};

test('every limit says whether it reaches a manager, and which cases try it there', () => {
  expect(Object.keys(reach).sort()).toEqual(Object.keys(limits).sort());
});
