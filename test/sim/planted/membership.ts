import { Member } from '../../../src/store/member/member.ts';
import { Store } from '../../../src/store/mvcc/store.ts';
import { RawNode } from '../../../src/store/raft/rawnode.ts';
import { wrap } from '../wrap.ts';
import type { PlantedBug } from './planted-bug.ts';

export const serveBeforeCatchingUp: PlantedBug = {
  name: 'serve before catching up',
  profile: 'joins',
  seeds: 3,
  plant: () => wrap(Member.prototype, 'ready', () => () => Promise.resolve()),
};

/** The member records that it has caught up, but after a power loss its state is older. */
export const catchUpOnlyInMemory: PlantedBug = {
  name: 'catch up only in memory',
  profile: 'joins',
  seeds: 20,
  plant: () => wrap(Store.prototype, 'flush', () => () => Promise.resolve()),
};

/** A removed member gets no more entries, so the writes of its clients never finish. */
export const abandonRemovedMember: PlantedBug = {
  name: 'abandon a removed member',
  profile: 'replacements',
  seeds: 20,
  plant: () => wrap(RawNode.prototype, 'setDeparting', () => () => {}),
};
