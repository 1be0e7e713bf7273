/** A machine that a manager has just turned away. `address`: where it has connected from. */
export type Refusal = { readonly nodeId: string; readonly address: string; readonly reason: string };

type Explanation = { readonly why: string; readonly fix: string };

const joinAgain =
  'on that machine, run `flotilla swarm leave --force`, which keeps its volumes, and join again';

const explanations = {
  copy: {
    why: 'another machine has connected with the same data directory, so one of the two is a copy',
    fix:
      'if the refused machine is the copy, switch it off, or run `flotilla swarm leave --force` there; ' +
      'if it is the original, switch the other machine off, and then reboot the original',
  },
  expired: {
    why: 'its certificate has expired',
    fix:
      'if the clocks are right, run `flotilla swarm join-token worker` on a manager, and the command that it ' +
      'prints on that machine, which keeps its containers and volumes',
  },
  early: {
    why: 'its certificate is not valid yet',
    fix: 'set the clocks of that machine and the managers; its daemon then renews the certificate',
  },
  removed: { why: 'it is not part of the cluster any more', fix: joinAgain },
  invalid: { why: 'it has introduced itself with a wrong ID or address, or twice', fix: joinAgain },
} satisfies Record<string, Explanation>;

export type RefusalReason = keyof typeof explanations;

/** In: a reason, which may be from a newer version. */
export function explainRefusal(reason: string): Explanation {
  const known = Object.entries(explanations).find(([one]) => one === reason);
  return known?.[1] ?? { why: reason, fix: "read the log of the leader's daemon" };
}
