import { listNetworks } from '../../api/networks.ts';
import type { Service } from '../../model/project.ts';
import { networkNameOf } from '../../model/services/names.ts';
import { textList } from '../compose/options.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { chanceLengthMax, type InspectedService } from '../service-names.ts';
import { portsNamedBy } from './read-flag.ts';

type Options = Readonly<Record<string, unknown>>;

/** The name in `NAME`, `source=NAME,…` or `name=NAME,…`. */
const namePattern = /(?<=^|(?:^|,)(?:source|src|name)=)[^,=]+(?=,|$)/;

/** The options of `service create` or `update`, with the names of the networks that they give by ID. */
export async function withNetworkNames(options: Options, client: ApiClient): Promise<Options> {
  const keys = ['network', 'networkAdd', 'networkRm'].filter((key) => key in options);
  const networks = keys.length === 0 ? [] : await client.call(listNetworks, {});
  const nameOf = (given: string): string =>
    given.length > chanceLengthMax ? (networkNameOf(given, networks) ?? given) : given;
  const next = { ...options };
  for (const key of keys)
    next[key] = textList(options[key]).map((one) => one.replace(namePattern, nameOf));
  return next;
}

/**
 * A service refers to networks, secrets and configs by their keys in its file (`pw`), and users by the names that `ls`
 * shows (`app_pw`). Returns the options of `service update` with keys. Warns of removals that match nothing.
 * `known`: key → name; absent if the leader runs an older version.
 */
export function withKeys(
  options: Options,
  {
    spec,
    known,
    context,
  }: {
    readonly spec: Service;
    readonly known: InspectedService['names'];
    readonly context: Pick<CliContext, 'err'>;
  },
): Options {
  const next = { ...options };
  for (const kind of ['network', 'secret', 'config'] as const) {
    const names = Object.entries(known?.[`${kind}s`] ?? {});
    const keys =
      kind === 'network'
        ? Object.keys(spec.networks ?? {})
        : (spec[`${kind}s`] ?? []).map((one) => one.source);
    const keysOf = (name: string): string[] =>
      names.filter((one) => one[1] === name).map(([key]) => key);
    next[`${kind}Rm`] = textList(options[`${kind}Rm`]).flatMap((name) => {
      if (keysOf(name).length > 0) return keysOf(name);
      if (!keys.includes(name))
        void context.err.write(`warning: the service has no ${kind} ${name} to remove\n`);
      return name;
    });
    const keyToAdd = (name: string): string => {
      const [key = name] = keysOf(name);
      const [, meant = name] = names.find((one) => one[0] === key) ?? [];
      if (meant !== name && textList(options[`${kind}Rm`]).includes(meant))
        void context.err.write(
          `warning: in this service's file, ${name} means the ${kind} ${meant}, so that one is used\n`,
        );
      return key;
    };
    next[`${kind}Add`] = textList(options[`${kind}Add`]).map((value) =>
      value.replace(namePattern, keyToAdd),
    );
  }
  for (const port of textList(options['publishRm']))
    if (portsNamedBy(port, spec.ports ?? []).length === 0)
      void context.err.write(`warning: the service has no target port ${port} to remove\n`);
  return next;
}
