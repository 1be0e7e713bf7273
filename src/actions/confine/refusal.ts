import { AppError, type Place } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { refusalOf } from '../../base/refusal.ts';
import { homeProjectOf, permitHolderOf } from '../../model/confine/names.ts';
import { missingPermits, type Permit, permitCommand, permitText } from '../../model/confine/permits.ts';
import type { Lacking, Missing } from './reach.ts';

const ownImageName = '${COMPOSE_PROJECT_NAME}-app';

/** Rejects a deployment with all that it lacks. The client turns the paths into files and lines. */
export function refuseMissing(projectName: string, missing: readonly Missing[]): void {
  const distinct = new Map(missing.map((one) => [`${one.path} ${permitText(one)}`, one]));
  const reasons = [...distinct.values()].map((one): Diagnostic => {
    const subject = one.path.replace(/^(\w+)s\.([^.[]+).*/, '$1 $2');
    const { code, message, hint = '', fact } = notPermitted(projectName, one, subject);
    return { severity: 'error', code, message, hint, fact, line: 0, column: 0, path: one.path };
  });
  if (reasons.length === 0) return;
  const permits = missingPermits(reasons);
  const last = reasons.length - 1;
  if (permits.length > 1 && reasons[last] !== undefined)
    reasons[last] = {
      ...reasons[last],
      hint: `${reasons[last].hint}\n  to give all ${permits.length} permits: ${permitCommand(projectName, permits)}`,
    };
  const { message, hint, fact, at } = refusalOf(reasons);
  throw new AppError({ code: 'DAEMON_NOT_PERMITTED', message, hint, fact, reasons, ...(at && { at }) });
}

/** `subject`: what needs the permit. */
export function notPermitted(
  projectName: string,
  permit: Lacking,
  subject: string,
  at?: Place,
): AppError {
  const project = permitHolderOf(projectName);
  const text = permitText(permit);
  const advice = adviceFor(permit, homeProjectOf(projectName));
  const otherWay =
    permit.outsideOf !== undefined
      ? `the data of this path lies outside of the application's own directory ${permit.outsideOf}, so `
      : advice === null
        ? ''
        : `${advice}, or `;
  return new AppError({
    code: 'DAEMON_NOT_PERMITTED',
    message: `${subject}: ${project} may not ${actionOf(permit)} without a permit`,
    ...(permit.isBuiltByOther === true
      ? { hint: `another application builds this image; give each its own: image: ${ownImageName}` }
      : {
          hint: `${otherWay}an admin can run: ${permitCommand(projectName, [text])}`,
          fact: { kind: 'permit-missing', permit: text, advice: otherWay },
        }),
    ...(at && { at }),
  });
}

function actionOf({ kind, value, isOfOther }: Lacking): string {
  if (isOfOther === true) return `use the ${kind} ${value}, which has the data of another application,`;
  switch (kind) {
    case 'privileged':
      return 'run privileged processes';
    case 'api-socket':
      return "use the daemon's socket";
    case 'namespace':
      return `use the host's ${value} namespace`;
    case 'path':
    case 'path-ro':
      return `use the host's path ${value}`;
    case 'storage':
      return `mount the storage ${value}`;
    case 'port':
      return `publish the port ${value}`;
    case 'log':
      return `send logs to ${value}`;
    case 'download':
      return `make the daemon download from ${value}`;
    case 'tag':
      return `change the image name ${value}`;
    case 'volume':
    case 'network':
    case 'secret':
    case 'config':
    case 'container':
    case 'image':
      return `use the ${kind} ${value}, which is not its own,`;
    case 'domain':
      return `use the domain ${value}, which overlaps with a host or wildcard of another application,`;
    default:
      return `use the ${kind} ${value}`;
  }
}

function adviceFor({ kind, value }: Permit, project: string): string | null {
  if (kind === 'path' || kind === 'path-ro') return 'use a volume or a path in the project';
  if (kind === 'image') return 'check that the registry has this tag, and that you are logged in to it';
  if (kind === 'tag') return `use a name that no other project runs, such as ${ownImageName}`;
  if (!['volume', 'network', 'secret', 'config'].includes(kind)) return null;
  return value.startsWith(`${project}_`)
    ? `use another name, because this one is not ${project}'s`
    : `use a name that begins with ${project}_`;
}
