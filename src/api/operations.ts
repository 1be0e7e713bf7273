import { compareText } from '../base/compare-text.ts';
import { isRecord } from '../base/record.ts';
import * as appBackups from './app-backups.ts';
import * as dockerImport from './docker-import.ts';
import * as builds from './builds.ts';
import * as certificates from './certificates.ts';
import * as containers from './containers.ts';
import * as data from './data.ts';
import * as deploy from './deploy.ts';
import * as dnsRecords from './dns-records.ts';
import * as events from './events.ts';
import * as imagePolicies from './image-policies.ts';
import * as git from './git.ts';
import * as history from './history.ts';
import * as imageTransfers from './image-transfers.ts';
import * as images from './images.ts';
import * as ingress from './ingress.ts';
import * as membership from './membership.ts';
import * as networks from './networks.ts';
import * as needs from './needs.ts';
import * as nodes from './nodes.ts';
import * as notifications from './notifications.ts';
import type { Operation } from './operation.ts';
import * as databases from './databases.ts';
import * as overrides from './overrides.ts';
import * as permits from './permits.ts';
import * as ping from './ping.ts';
import * as portForward from './port-forward.ts';
import * as ownData from './own-data.ts';
import * as ownDirs from './own-dirs.ts';
import * as projectFiles from './project-files.ts';
import * as projects from './projects.ts';
import * as revisions from './revisions.ts';
import * as runs from './runs.ts';
import * as schedules from './schedules.ts';
import * as scans from './scans.ts';
import * as serviceDetails from './service-details.ts';
import * as services from './services.ts';
import * as sessions from './sessions.ts';
import * as sources from './sources.ts';
import * as status from './status.ts';
import * as storage from './storage.ts';
import * as store from './store.ts';
import * as swarm from './swarm.ts';
import * as system from './system.ts';
import * as tasks from './tasks.ts';
import * as standby from './standby.ts';
import * as volumeData from './volume-data.ts';
import * as usageSamples from './usage-samples.ts';
import * as uploads from './uploads.ts';
import * as users from './users.ts';
import * as volumes from './volumes.ts';
import * as web from './web.ts';
import * as previousLogs from './previous-logs.ts';

type Named = Readonly<Record<string, Operation>>;

/**
 * All operations that these files export, by name, under the headings of the reference. Clients import the operations
 * that they call from their own files instead.
 */
export const operations: Readonly<Record<string, Named>> = {
  Applications: operationsIn(deploy, projectFiles, projects, revisions, overrides, databases, sources),
  Services: operationsIn(services, serviceDetails),
  'Jobs and backups': operationsIn(schedules, appBackups, dockerImport),
  'Status and notifications': operationsIn(status, history, notifications),
  Routes: operationsIn(ingress, dnsRecords),
  'Nodes and tasks': operationsIn(nodes, tasks),
  Containers: operationsIn(runs, containers, sessions, portForward, previousLogs, usageSamples),
  Images: operationsIn(images, imageTransfers, builds),
  'Signatures and scans': operationsIn(imagePolicies, scans),
  'Networks and volumes': operationsIn(networks, volumes, volumeData, standby),
  'Disks of all nodes': operationsIn(storage),
  Certificates: operationsIn(certificates),
  'Secrets and configs': operationsIn(data),
  'Deploy on push': operationsIn(git, uploads),
  Permits: operationsIn(permits),
  Node: operationsIn(ping, system, events, web),
  'Users and audit': operationsIn(users),
  Cluster: operationsIn(swarm),
  'Between nodes': operationsIn(membership, needs, ownData, ownDirs),
  Store: operationsIn(store),
};

export const allOperations: readonly Operation[] = Object.values(operations).flatMap(Object.values);

function operationsIn(...files: readonly Readonly<Record<string, unknown>>[]): Named {
  const isOperation = (entry: [string, unknown]): entry is [string, Operation] =>
    isRecord(entry[1]) && 'runsOn' in entry[1];
  const found = files.flatMap((file) => Object.entries(file).filter(isOperation));
  return Object.fromEntries(
    found.sort(([, a], [, b]) => compareText(`${a.path} ${a.method}`, `${b.path} ${b.method}`)),
  );
}
