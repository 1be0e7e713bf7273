import type { Service } from '../project.ts';

type Spec = Pick<Service, 'depends_on' | 'environment' | 'command' | 'entrypoint'>;

/** As in `redis://cache`, `user:password@db`, `db:5432`, `DB_HOST=db` and `--host db`. */
const hostPatterns = [
  /(?:\/\/|@)([\w.-]{1,253})/g,
  /(?<![\w.-])([\w.-]{1,253}):\d{2,5}\b/g,
  /(?:host|hostname|server|addr|address)[= ]([\w.-]{1,253})/gi,
];

/**
 * The names by which a service's containers seem to reach others while they run: its required dependencies, and the
 * hosts in its variables and its command. Some of these names may belong to no service.
 */
export function usedServices({
  depends_on = {},
  environment = {},
  command,
  entrypoint,
}: Spec): string[] {
  const dependencies = Object.entries(depends_on).flatMap(([name, { required, condition }]) =>
    required && condition !== 'service_completed_successfully' ? name : [],
  );
  const texts = [
    ...Object.entries(environment).map(([key, value]) => `${key}=${value ?? ''}`),
    [...(entrypoint ?? []), ...(command ?? [])].join(' '),
  ].join('\n');
  const hosts = hostPatterns.flatMap((one) => Array.from(texts.matchAll(one), ([, host = '']) => host));
  return [...new Set([...dependencies, ...hosts.filter((one) => depends_on[one]?.required !== false)])];
}
