import { listServices } from '../api/services.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import { isStandalone } from '../model/standalone.ts';
import { shellWord } from '../base/shell-word.ts';
import { findLink } from './application/links.ts';
import { followLink } from './application/server.ts';
import type { CliContext } from './context.ts';

/** The commands for containers or images that `compose` has, too, and its word for each. */
const composeVerbs: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    'logs start stop restart kill pause unpause top stats exec attach port wait history'
      .split(' ')
      .map((one) => [one, one]),
  ),
  rm: 'down',
};
/** The names under which these commands of `compose` follow the link of a checkout. */
const everydayNames: Readonly<Record<string, string>> = {
  exec: 'exec',
  history: 'app history',
  logs: 'logs',
  restart: 'restart',
  start: 'app start',
  stop: 'app stop',
};
const needService: readonly string[] = ['exec', 'attach', 'port', 'wait'];

/**
 * If an application or a service was named instead of a container or an image, the error gets a hint with the
 * command for it. `words`: those of the command line that may be the name.
 */
export async function withNameHint(
  error: unknown,
  context: CliContext,
  words: readonly string[],
): Promise<unknown> {
  const { commandName = '' } = context;
  if (commandName === 'port-forward') return withForwardHint(error, context, words);
  const verb = Object.hasOwn(composeVerbs, commandName) ? composeVerbs[commandName] : undefined;
  const isMissing =
    isAppError(error, 'DAEMON_CONTAINER_NOT_FOUND') || isAppError(error, 'DAEMON_IMAGE_NOT_FOUND');
  if (!isMissing || verb === undefined) return error;
  const services = await visibleServices(context);
  const meant = context.application?.name;
  const isOtherMeant = (project: string): boolean =>
    meant !== project && services.some((one) => one.projectName === meant);
  for (const name of words) {
    const ofApplication = services.find((one) => one.projectName === name);
    const { projectName, serviceName } =
      ofApplication ?? services.find((one) => one.serviceName === name) ?? {};
    if (projectName === undefined) continue;
    // A service of the same name in another application is not what this directory means.
    if (ofApplication === undefined && isOtherMeant(projectName)) continue;
    const isWhole = ofApplication === undefined ? verb === 'history' : !needService.includes(verb);
    const what = ofApplication === undefined ? `a service of ${projectName}` : 'an application';
    const command = `${commandFor(verb, projectName)}${isWhole ? '' : ` ${serviceName}`}`;
    return new AppError({ ...error.toJSON(), hint: `${name} is ${what}: ${command}` });
  }
  return error;
}

function commandFor(verb: string, project: string): string {
  const name = everydayNames[verb];
  return name === undefined
    ? `flotilla compose -p ${project} ${verb}`
    : `flotilla ${name} -p ${project}`;
}

/** Suggests `app port-forward` in a linked checkout, because `port-forward` doesn't follow the link. */
function withForwardHint(error: unknown, context: CliContext, words: readonly string[]): unknown {
  if (!isAppError(error)) return error;
  const lacksPort = error.code === 'CLI_USAGE' && words.length === 1;
  const isMissing = ['DAEMON_CONTAINER_NOT_FOUND', 'CLI_DAEMON_NOT_STARTED'].includes(error.code);
  const application = lacksPort || isMissing ? findLink(context)?.application : null;
  if (application == null) return error;
  // The hint is for the linked server, and not for the machine that has answered.
  followLink(context);
  const rest = [...words.map(shellWord), ...(lacksPort ? ['PORT'] : [])].join(' ');
  return new AppError({
    ...error.toJSON(),
    hint: `for a service of ${application}: flotilla app port-forward -p ${application} ${rest}`,
  });
}

/** Lists the services of all applications for a hint, or none if the daemon refuses. */
export async function visibleServices(
  context: CliContext,
): Promise<{ readonly projectName: string; readonly serviceName: string }[]> {
  const all = await (await context.daemon()).call(listServices, {}).catch((reason: unknown) => {
    // A worker has no list.
    if (isAppError(reason)) return [];
    throw reason;
  });
  return all.filter((one) => !isStandalone(one.projectName));
}
