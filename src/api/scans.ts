import {
  flag,
  integer,
  mapOf,
  listOf,
  named,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../base/shape.ts';
import { finding } from '../model/supply-chain/vulnerability.ts';
import { registryLogin } from './image-transfers.ts';
import { bytes, events, message, operation } from './operation.ts';

const wantedImage = { name: text, platform: optional(text), login: optional(registryLogin) };

export type ScanReport = ValueOf<typeof scanReport>;
const scanReport = named(
  'ScanReport',
  'The known vulnerabilities of an image, the most severe first.',
  object({
    imageId: text,
    packageCount: integer,
    databaseBuiltMs: number,
    findings: listOf(finding),
  }),
);

export const scanImage = operation({
  method: 'POST',
  path: '/v1/scans/image',
  isQuery: true,
  permission: 'change',
  runsOn: 'here',
  summary:
    "Scan an image with syft and grype, after a pull if the node lacks it. Fails if grype's database is missing " +
    'or outdated',
  body: message(object(wantedImage)),
  response: message(scanReport),
});

export const imageSbom = operation({
  method: 'POST',
  path: '/v1/scans/sbom',
  isQuery: true,
  permission: 'change',
  runsOn: 'here',
  summary:
    'List the packages of an image as a software bill of materials, after a pull if the node lacks it',
  body: message(object({ ...wantedImage, format: oneOf('spdx-json', 'cyclonedx-json') })),
  response: bytes('application/json'),
});

export type ImageChecks = ValueOf<typeof imageChecks>;
const imageChecks = named(
  'ImageChecks',
  '`isVerified`: for each name of the image whose policy demands a signature, whether a deployment has found one. ' +
    '`scan`: the last one, with the number of findings of each severity, the highest first.',
  object({
    id: text,
    isVerified: mapOf(flag),
    scan: optional(object({ packageCount: integer, databaseBuiltMs: number, counts: mapOf(integer) })),
  }),
);

export const listImageChecks = operation({
  method: 'GET',
  path: '/v1/scans/known',
  permission: 'read',
  runsOn: 'here',
  summary: 'List what earlier scans and deployments have found out about the images of this node',
  response: message(listOf(imageChecks)),
});

export type RunningScan = ValueOf<typeof runningScan>;
const runningScan = named(
  'RunningScan',
  'An image that containers run or mount, with its `report`, or the `problem` that has prevented one.',
  object({
    image: text,
    users: listOf(object({ project: text, name: text, nodes: listOf(text) })),
    report: optional(scanReport),
    problem: optional(text),
  }),
);

export const scanRunning = operation({
  method: 'GET',
  path: '/v1/scans/running',
  permission: 'read',
  runsOn: 'manager',
  summary:
    'Scan the images of the running containers of all nodes. `vulnerability`: only findings with this ID or alias',
  parameters: { vulnerability: optional(text) },
  response: events(runningScan),
});
