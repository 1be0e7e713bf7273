import { ExternalLink } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import type { ServiceSummary } from '../../api/services.ts';
import { humanDuration } from '../../base/units.ts';
import { isStandalone } from '../../model/standalone.ts';
import { daemonTime } from '../data/live.ts';
import type { Replica, Service, Status } from '../data/status.ts';
import { useStore } from '../data/store.ts';
import { applicationPath } from '../paths.ts';
import { dateText } from '../data/format.ts';

export function Badge({ status }: { readonly status: Status }): ReactNode {
  return <span className={`badge ${status.tone}`}>{status.label}</span>;
}

const squaresMax = 24;

/** A square for each container. Those of a former version are hollow, so an update can be watched. */
export function Squares({ tasks: all }: { readonly tasks: readonly Replica[] }): ReactNode {
  // Without those that wait for their turn to replace another one, and those that were replaced on a lost node.
  const tasks = all.filter(
    ({ desired, status: { tone } }) =>
      !(desired === 'fetched' && tone === 'busy') && !(desired === 'removed' && tone === 'idle'),
  );
  const describe = (one: Replica): string =>
    `${one.containerName}: ${one.status.label}${one.isOutdated === true ? ', former version' : ''}`;
  const isSettled = (one: Replica): number =>
    Number(one.status.tone === 'good' || one.status.tone === 'idle');
  const shown =
    tasks.length <= squaresMax
      ? tasks
      : tasks.toSorted((a, b) => isSettled(a) - isSettled(b)).slice(0, squaresMax);
  if (shown.length === 0) return null;
  return (
    <span className="squares" role="img" aria-label={shown.map(describe).join('; ')}>
      {shown.map((one) => (
        <i
          key={one.id}
          className={`${one.status.tone}${one.isOutdated === true ? ' former' : ''}`}
          title={describe(one)}
        />
      ))}
      {tasks.length > shown.length && <small>+{tasks.length - shown.length}</small>}
    </span>
  );
}

/** `2/3`: those that run, or have completed, of those that should. */
export function replicasText({ runningReplicas, replicas, tasks }: Service): string {
  return `${runningReplicas + tasks.filter((one) => one.isDone === true).length}/${replicas}`;
}

export function Ago({ timeMs }: { readonly timeMs: number }): ReactNode {
  const seconds = (useStore(daemonTime) - timeMs) / 1000;
  const date = new Date(timeMs);
  if (timeMs <= 0) return <span className="muted">–</span>;
  return (
    <time dateTime={date.toISOString()} title={dateText(timeMs)}>
      {seconds < 5 ? 'just now' : `${humanDuration(seconds).toLowerCase()} ago`}
    </time>
  );
}

/** Databases, queues and mail: a browser can't open them. */
const otherPorts = new Set([
  22, 25, 53, 587, 1433, 1883, 3306, 4222, 5432, 5672, 6379, 9092, 11_211, 27_017,
]);
const portsMax = 4;

/** The URLs of routes, and then the published ports as links on the host that serves this page. */
export function Ports(
  props: Pick<ServiceSummary, 'ports'> & { readonly urls?: readonly string[] },
): ReactNode {
  const { ports, urls = [] } = props;
  const routes = urls.map(
    (url) => [url, url.includes('*') ? <span key={url}>{url}</span> : linkTo(url, url)] as const,
  );
  const links = ports.map(({ hostIp, hostPort, containerPort, protocol }) => {
    const isAny = ['', '0.0.0.0', '::'].includes(hostIp);
    const address = `${isAny ? location.hostname : hostIp.includes(':') ? `[${hostIp}]` : hostIp}:${hostPort}`;
    if (protocol !== 'tcp' || otherPorts.has(containerPort) || !/^\d+$/.test(hostPort))
      return [address, <span key={address}>{`${hostPort}/${protocol}`}</span>] as const;
    const scheme = containerPort === 443 || containerPort === 8443 ? 'https' : 'http';
    return [address, linkTo(`${scheme}://${address}/`, address)] as const;
  });
  const all = [...new Map([...routes, ...links]).values()];
  if (all.length === 0) return null;
  return (
    <span className="ports">
      {all.slice(0, portsMax)}
      {all.length > portsMax && <span>+{all.length - portsMax}</span>}
    </span>
  );
}

function linkTo(url: string, text: string): ReactNode {
  return (
    <a key={url} href={url} target="_blank" rel="noreferrer">
      {text}
      <ExternalLink />
    </a>
  );
}

export function ApplicationLink({ name }: { readonly name: string | null }): ReactNode {
  if (name === null || isStandalone(name)) return <span className="muted">–</span>;
  return <Link href={applicationPath(name)}>{name}</Link>;
}

/** Digests are cut. */
export function ImageName({ name }: { readonly name: string }): ReactNode {
  return (
    <span className="mono" title={name}>
      {name.replace(/(sha256:[0-9a-f]{12})[0-9a-f]+/, '$1')}
    </span>
  );
}
