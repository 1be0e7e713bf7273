import { type Answer, type Probed, servingAddresses } from '../../model/dns-records/decide-records.ts';
import { nodeOfAddress, type PublicAddress } from '../../model/dns-records/kept-name.ts';
import { shutdownOf } from '../../model/node-availability.ts';
import type { ManagerContext } from '../context.ts';
import { askHealth } from './ask-health.ts';

/** Those of these addresses that serve now. */
export async function probe(
  context: ManagerContext,
  addresses: readonly PublicAddress[],
): Promise<Set<string>> {
  const nodes = context.queries.all('node');
  const answers = new Map<string, Promise<Answer>>();
  const ask = (host: string): Promise<Answer> => {
    const answer = answers.get(host) ?? askHealth(context, host);
    answers.set(host, answer);
    return answer;
  };
  const probed = addresses.map(async (address): Promise<Probed[]> => {
    const node = nodeOfAddress(nodes, address);
    if (node === undefined) return [];
    const isOfLeader = node.id === context.nodeId;
    const own = node.address ?? (isOfLeader ? '127.0.0.1' : null);
    // Only an answer at the public address shows that a machine which was installed again still has it.
    const isSameMachine = own !== null && node.id === address.node?.id;
    const [outside, inside] = await Promise.all([
      ask(address.ip),
      isSameMachine ? ask(own) : ('silent' as const),
    ]);
    return [{ ip: address.ip, isOfLeader, outside, inside }];
  });
  return servingAddresses((await Promise.all(probed)).flat());
}

/** The addresses that are removed without delay: their node shuts down, or is no longer there. */
export function leavingAddresses(
  { queries }: ManagerContext,
  addresses: readonly PublicAddress[],
): Set<string> {
  const nodes = queries.all('node');
  const isLeaving = (address: PublicAddress): boolean => {
    const node = nodeOfAddress(nodes, address);
    return node === undefined || shutdownOf(node) !== undefined;
  };
  return new Set(addresses.filter(isLeaving).map((one) => one.ip));
}
