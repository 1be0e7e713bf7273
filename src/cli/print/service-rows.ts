import type { ServiceSummary } from '../../api/services.ts';
import { desiredTasks } from '../../docker/swarm/services.ts';
import type { Columns, Row } from './rows.ts';
import { serviceNameOf } from '../../model/services/names.ts';

/** The columns of `service ls` and `stack services`, by the field names of Docker. */
export const serviceColumns: Columns = {
  ID: 'ID',
  Name: 'NAME',
  Mode: 'MODE',
  Replicas: 'REPLICAS',
  Image: 'IMAGE',
  Ports: 'PORTS',
};

export function serviceRow(one: ServiceSummary): Row {
  return {
    ID: one.id.slice(0, 12),
    Name: serviceNameOf(one),
    Mode: one.mode,
    Replicas: replicasText(one),
    Image: one.image,
    Ports: one.ports.map(portText).join(', '),
  };
}

/** `2/3`; of a job `0/3 (1/3 completed)`. */
function replicasText(one: ServiceSummary): string {
  const running = `${one.runningReplicas}/${desiredTasks(one)}`;
  if (one.completedReplicas === undefined) return running;
  return `${running} (${one.completedReplicas}/${one.desired === 'running' ? one.replicas : 0} completed)`;
}

function portText({
  hostIp,
  hostPort,
  containerPort,
  protocol,
}: ServiceSummary['ports'][number]): string {
  return `${hostIp === '' ? '*' : hostIp}:${hostPort}->${containerPort}/${protocol}`;
}
