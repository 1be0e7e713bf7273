import { isStoreBehind } from '../../../src/cluster/decide/node-past.ts';
import type { Authority } from '../../../src/model/assignment.ts';
import { SimFailure } from '../oracles.ts';
import type { SimMember } from '../sim-member.ts';
import { SimWorld } from '../world.ts';
import { type Scenario, three, told } from './scenario.ts';

/** What an agent follows after an assignment from this member. */
function authorityOf({ node }: SimMember): Authority {
  if (node === null) throw new SimFailure('the member is down');
  return {
    clusterId: 'sim',
    incarnation: 1,
    term: node.leadership.term,
    revision: node.state.view.revision,
  };
}

/** In: the leader, and its authority when its term began. */
function isBehind({ node }: SimMember, began: Authority, follows: Authority): boolean {
  if (node === null) throw new SimFailure('the member is down');
  return isStoreBehind(
    node.state.view,
    { ...began, ledFromRevision: began.revision },
    { nodeId: 'n', follows },
  );
}

export const oldDisks: readonly Scenario[] = [
  ...(['the leader', 'a follower'] as const).map((role) =>
    told(
      `if the disk of ${role} goes back, no write is lost, and the store is not behind its node`,
      (options) => {
        const world = new SimWorld(three, options);
        const first = world.leader();
        const member =
          role === 'the leader' ? first : world.get(three.find((id) => id !== first.id) ?? '');
        world.write(first.id, 'k', 'old');
        const follows = authorityOf(first);
        const copy = member.options.disk.snapshot();
        if (world.write(first.id, 'k', 'new') === null) return 'a write failed';
        world.run(500);
        member.rewind(copy);
        const leader = world.leader();
        const began = authorityOf(leader);
        member.start();
        world.run(3000);
        if (world.write(leader.id, 'other', 'x') === null) return 'the others have stopped writing';
        const values = [...world.members.values()].flatMap((one) =>
          one.state === 'up' ? world.value(one.id, 'k') : [],
        );
        if (values.some((one) => one !== 'new')) return `the members have ${values.join(', ')}`;
        return isBehind(leader, began, follows) ? 'the store would adopt from the old disk' : null;
      },
    ),
  ),
  told(
    'a store that has gone back stays behind its nodes when it counts past their revision',
    (options) => {
      const world = new SimWorld(['m1'], options);
      const member = world.leader();
      world.write('m1', 'k', 'old');
      const copy = member.options.disk.snapshot();
      for (const value of ['a', 'b', 'c']) world.write('m1', 'k', value);
      const follows = authorityOf(member);
      // The oracles would object to a second history, so it takes place in another world.
      const later = new SimWorld(['m1'], options);
      later.leader();
      later.write('m1', 'k', 'old');
      later.get('m1').rewind(copy);
      later.start('m1');
      const began = authorityOf(later.leader());
      for (const value of ['d', 'e', 'f', 'g']) later.write('m1', 'k', value);
      if (authorityOf(later.leader()).revision <= follows.revision)
        return 'the store has not counted past the node';
      return isBehind(later.leader(), began, follows)
        ? null
        : 'the node would lose its newer containers';
    },
  ),
];
