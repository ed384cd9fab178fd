import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { MemberChange_Kind as Kind } from '../../../../src/proto/generated/member.ts';
import { memberChangeError } from '../../../../src/store/cluster/member-change.ts';
import type { Member } from '../../../../src/store/cluster/members.ts';

const member = (id: bigint, url = `http://10.0.0.${id}:2380`, isLearner = false): Member => ({
  id,
  name: `m${id}`,
  peerUrls: [url],
  clientUrls: [],
  isLearner,
});
const voters = [member(1n), member(2n), member(3n)];
const withLearner = [...voters, member(4n, undefined, true)];

function validate(
  members: readonly Member[],
  kind: Kind,
  requested: Member,
  removed: readonly bigint[] = [],
) {
  const view = { members, isRemoved: (id: bigint) => removed.includes(id) };
  return memberChangeError(view, { id: undefined, requester: undefined, kind, member: requested })?.message;
}

describe("invalid changes are rejected with etcd's errors", () => {
  test.each<[string, readonly Member[], Kind, Member, string]>([
    ['an existing ID', voters, Kind.ADD, member(1n, 'http://x:1'), 'member ID already exist'],
    [
      'a URL that is in use',
      voters,
      Kind.ADD,
      member(9n, 'http://10.0.0.2:2380'),
      'Peer URLs already exists',
    ],
    ['a second learner', withLearner, Kind.ADD, member(5n, 'http://x:1', true), 'too many learner members'],
    ['removing an unknown member', voters, Kind.REMOVE, member(9n), 'member not found'],
    ['updating an unknown member', voters, Kind.UPDATE, member(9n), 'member not found'],
    [
      "another member's URL",
      voters,
      Kind.UPDATE,
      member(1n, 'http://10.0.0.2:2380'),
      'Peer URLs already exists',
    ],
    ['promoting an unknown member', voters, Kind.PROMOTE, member(9n), 'member not found'],
    ['promoting a voter', voters, Kind.PROMOTE, member(1n), 'can only promote a learner member'],
    [
      'the last voter',
      [member(1n), member(4n, 'http://x:1', true)],
      Kind.REMOVE,
      member(1n),
      'last voting member',
    ],
  ])('%s', (_what, members, kind, requested, message) => {
    expect(validate(members, kind, requested)).toContain(message);
  });

  test.each([Kind.ADD, Kind.REMOVE, Kind.UPDATE, Kind.PROMOTE])(
    'an ID that was removed (kind %i)',
    (kind) => {
      expect(validate(voters, kind, member(9n), [9n])).toBe('etcdserver: member not found');
    },
  );
});

test('valid changes are accepted', () => {
  expect(validate(voters, Kind.ADD, member(9n))).toBeUndefined();
  expect(validate(withLearner, Kind.ADD, member(9n))).toBeUndefined();
  expect(validate(voters, Kind.ADD, member(9n, undefined, true))).toBeUndefined();
  expect(validate(voters, Kind.REMOVE, member(2n))).toBeUndefined();
  expect(validate(withLearner, Kind.REMOVE, member(4n))).toBeUndefined();
  expect(validate(voters, Kind.UPDATE, member(2n))).toBeUndefined();
  expect(validate(voters, Kind.UPDATE, member(2n, 'http://new:1'))).toBeUndefined();
  expect(validate(withLearner, Kind.PROMOTE, member(4n))).toBeUndefined();
});

test('in any order of changes there is a voter, one learner at most, and no URL twice', async () => {
  const change = fc.record({
    kind: fc.constantFrom(Kind.ADD, Kind.REMOVE, Kind.UPDATE, Kind.PROMOTE),
    id: fc.bigInt(1n, 6n),
    url: fc.integer({ min: 1, max: 6 }),
    isLearner: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 40 }), (changes) => {
      let members: readonly Member[] = [member(1n)];
      const removed: bigint[] = [];
      for (const { kind, id, url, isLearner } of changes) {
        const requested = member(id, `http://10.0.0.${url}:2380`, isLearner);
        if (validate(members, kind, requested, removed) !== undefined) continue;
        const existing = members.find((other) => other.id === id);
        const others = members.filter((other) => other.id !== id);
        if (kind === Kind.REMOVE) removed.push(id);
        if (kind === Kind.ADD) members = [...others, requested];
        else if (kind === Kind.REMOVE || existing === undefined) members = others;
        else if (kind === Kind.UPDATE) members = [...others, { ...existing, peerUrls: requested.peerUrls }];
        else members = [...others, { ...existing, isLearner: false }];
        expect(members.some((other) => !other.isLearner)).toBe(true);
        expect(members.filter((other) => other.isLearner).length).toBeLessThan(2);
        const urls = members.flatMap(({ peerUrls }) => peerUrls);
        expect(new Set(urls).size).toBe(urls.length);
        expect(members.some((other) => removed.includes(other.id))).toBe(false);
      }
    }),
  );
});
