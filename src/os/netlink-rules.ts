import {
  attribute,
  decodeAttributes,
  netlinkFlags,
  u32Attribute,
  u8Attribute,
} from './netlink-message.ts';
import { type Cidr, cidrOf, ipFromBytes, ipToBytes } from '../base/cidr.ts';
import type { NetlinkMessage, NetlinkReply } from './netlink-message.ts';
import { afInet, afInet6 } from './socket-address.ts';

const type = { newRule: 32, delRule: 33, getRule: 34 } as const;
const { request, ack, create, exclusive } = netlinkFlags;

/**
 * A policy rule that selects packets by their mark. `goto` skips all rules before that priority, `nothing` is
 * where it leads. Source: linux/fib_rules.h.
 */
export type MarkRule = {
  readonly family: 4 | 6;
  readonly priority: number;
  readonly mark: number;
  readonly mask: number;
  /** For packets without this mark. */
  readonly isInverted: boolean;
  readonly action:
    | { readonly kind: 'table'; readonly table: number }
    | { readonly kind: 'goto'; readonly priority: number }
    | { readonly kind: 'nothing' | 'prohibit' };
  /** Only for packets to this subnet, or from it. */
  readonly target?: Cidr;
  readonly source?: Cidr;
  /** Ignores routes through the links of this group. */
  readonly ignoredGroup?: number;
  /** The creator, as for routes. */
  readonly protocol: number;
};

const ruleAction = { table: 1, goto: 2, nothing: 3, prohibit: 8 } as const;
const ruleInverted = 2;

export function newMarkRule(rule: MarkRule): NetlinkMessage {
  return {
    type: type.newRule,
    flags: request | ack | create | exclusive,
    payload: markRulePayload(rule),
  };
}

export function delMarkRule(rule: MarkRule): NetlinkMessage {
  return { type: type.delRule, flags: request | ack, payload: markRulePayload(rule) };
}

export function getRules(family: 4 | 6): NetlinkMessage {
  const payload = Buffer.alloc(12);
  payload.writeUInt8(family === 4 ? afInet : afInet6, 0);
  return { type: type.getRule, flags: request, payload };
}

/** `prohibit` stands for all actions that refuse packets. */
export function readMarkRule(reply: NetlinkReply): MarkRule {
  const attributes = decodeAttributes(reply.payload.subarray(12));
  const number = (id: number): number => attributes.get(id)?.readUInt32LE(0) ?? 0;
  const action = reply.payload.readUInt8(7);
  const target = ipFromBytes(attributes.get(1) ?? Buffer.alloc(0));
  const source = ipFromBytes(attributes.get(2) ?? Buffer.alloc(0));
  return {
    family: reply.payload.readUInt8(0) === afInet ? 4 : 6,
    priority: number(6),
    mark: number(10),
    mask: number(16),
    isInverted: (reply.payload.readUInt32LE(8) & ruleInverted) !== 0,
    action:
      action === ruleAction.table
        ? { kind: 'table', table: number(15) }
        : action === ruleAction.goto
          ? { kind: 'goto', priority: number(4) }
          : { kind: action === ruleAction.nothing ? 'nothing' : 'prohibit' },
    ...(target === null ? {} : { target: cidrOf(target, reply.payload.readUInt8(1)) }),
    ...(source === null ? {} : { source: cidrOf(source, reply.payload.readUInt8(2)) }),
    ...(attributes.has(13) ? { ignoredGroup: number(13) } : {}),
    protocol: attributes.get(21)?.readUInt8(0) ?? 0,
  };
}

/** fib_rule_hdr: family u8, the target's and source's prefix u8, tos u8, table u8, two more, action u8, flags u32. */
function markRulePayload(rule: MarkRule): Buffer {
  const header = Buffer.alloc(12);
  header.writeUInt8(rule.family === 4 ? afInet : afInet6, 0);
  header.writeUInt8(rule.target?.prefix ?? 0, 1);
  header.writeUInt8(rule.source?.prefix ?? 0, 2);
  header.writeUInt8(ruleAction[rule.action.kind], 7);
  header.writeUInt32LE(rule.isInverted ? ruleInverted : 0, 8);
  return Buffer.concat([
    header,
    u32Attribute(6, rule.priority),
    ...(rule.mask === 0 ? [] : [u32Attribute(10, rule.mark), u32Attribute(16, rule.mask)]),
    ...(rule.action.kind === 'table' ? [u32Attribute(15, rule.action.table)] : []),
    ...(rule.action.kind === 'goto' ? [u32Attribute(4, rule.action.priority)] : []),
    ...(rule.target === undefined ? [] : [attribute(1, ipToBytes(rule.target))]),
    ...(rule.source === undefined ? [] : [attribute(2, ipToBytes(rule.source))]),
    ...(rule.ignoredGroup === undefined ? [] : [u32Attribute(13, rule.ignoredGroup)]),
    u8Attribute(21, rule.protocol),
  ]);
}
