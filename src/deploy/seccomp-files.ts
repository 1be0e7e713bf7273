import type { Diagnostic } from '../base/diagnostic.ts';
import { isRecord, parseJson } from '../base/record.ts';
import { decodeSaved } from '../base/saved-text.ts';
import type { Project, Service } from '../model/project.ts';
import type { Loaded } from '../spec/input.ts';
import { whyUnread } from '../spec/unread-file.ts';
import type { Reader } from './read-project.ts';

/** Replaces the paths of seccomp profiles in these services with their content, as the daemon may be elsewhere. */
export function withSeccompFiles(
  project: Project,
  names: readonly string[],
  { workingDir, locate, readData }: Pick<Loaded, 'workingDir' | 'locate'> & Pick<Reader, 'readData'>,
): { readonly project: Project; readonly problems: readonly Diagnostic[] } {
  const problems: Diagnostic[] = [];
  const inline = (name: string, option: string, index: number): string => {
    const given = /^seccomp[=:](?!unconfined$|builtin$|\s*\{)(.+)$/s.exec(option)?.[1];
    if (given === undefined) return option;
    const path = given.startsWith('/') ? given : `${workingDir}/${given}`;
    const found = readData(path);
    const profile =
      found.kind === 'file'
        ? parseJson(decodeSaved(found.content), `the seccomp profile ${given}`)
        : null;
    if (isRecord(profile)) return `seccomp=${JSON.stringify(profile)}`;
    const reason = found.kind === 'file' ? 'is not a JSON object' : whyUnread(found).reason;
    problems.push({
      severity: 'error',
      code: 'CLI_FILE_UNREADABLE',
      message: `service ${name}: the seccomp profile ${given} ${reason}`,
      hint: "name a profile in Docker's format, by a path that is absolute or relative to the project",
      line: 0,
      column: 0,
      path: `services.${name}.security_opt[${index}]`,
      ...locate(['services', name, 'security_opt', String(index)]),
    });
    return option;
  };
  const services = Object.entries(project.services).map(([name, service]): [string, Service] => [
    name,
    service.security_opt === undefined || !names.includes(name)
      ? service
      : { ...service, security_opt: service.security_opt.map((one, index) => inline(name, one, index)) },
  ]);
  return { project: { ...project, services: Object.fromEntries(services) }, problems };
}
