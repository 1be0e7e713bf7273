import type { Service } from '../project.ts';
import { capabilityOf } from './names.ts';

type Capabilities = Pick<Service, 'cap_add' | 'cap_drop'>;

/** Applies `--cap-add` and `--cap-drop`. Each takes its capabilities out of the other list, which could win. */
export function capabilitiesWith(service: Capabilities, flags: Capabilities): Capabilities {
  const without = (names: readonly string[] = [], others: readonly string[] = []): string[] =>
    names.filter((one) => !others.map(capabilityOf).includes(capabilityOf(one)));
  const { cap_add: added = [], cap_drop: dropped = [] } = flags;
  if (added.length + dropped.length === 0) return {};
  const cap_add = without([...new Set([...(service.cap_add ?? []), ...added])], dropped);
  const cap_drop = [...new Set([...without(service.cap_drop, added), ...dropped])];
  // An empty list in place of none would count as a change.
  return {
    ...(service.cap_add === undefined && cap_add.length === 0 ? {} : { cap_add }),
    ...(service.cap_drop === undefined && cap_drop.length === 0 ? {} : { cap_drop }),
  };
}
