import type { Project } from '../model/project.ts';

/** What a run deploys and opens to the network, as lines of its log. */
export function summaryOf(project: Project, files: readonly string[]): string[] {
  const ports = Object.entries(project.services).flatMap(([name, service]) =>
    (service.ports ?? []).map(
      ({ host_ip: address = '0.0.0.0', published = 'any', target, protocol = 'tcp' }) =>
        `${address}:${published} -> ${name}:${target}/${protocol}`,
    ),
  );
  return [`Files: ${files.join(', ')}`, `Published ports: ${ports.join(', ') || 'none'}`];
}
