import { expect, test } from 'vitest';
import { memberTroubles } from '../../../../../../../src/cli/confetctl/commands/status/hosts/member-troubles.js';
import { DAY_MS } from '../../../../../../../src/lib/net/index.js';
import { ClusterViewResponse } from '../../../../../../../src/proto/generated/cluster_view.js';
import { Member } from '../../../../../../../src/proto/generated/etcd_rpc.js';

const NOW_MS = 1_000 * DAY_MS;
const CONTEXT = { hosts: [], store: { flags: [], servesKeys: true }, daemon: undefined, nowMs: NOW_MS };

// Each letter is a member. Capitals are connected, and `l` is a learner.
test.each([
  ['ABC', []],
  ['ABc', ['member c is down, or cut off from A: one more failure stops the store']],
  ['ABCDe', ['member e is down, or cut off from A']],
  ['Al', ['member l is down, or cut off from A']],
  ['AbL', ["the cluster has no majority: A can't reach b, so no key can be changed"]],
])('the members %s', (names, expected) => {
  const members = names
    .split('')
    .map((name) => ({ name, isConnected: name < 'a', isLearner: /l/i.test(name) }));
  const view = ClusterViewResponse.fromPartial({ name: 'A', members });
  expect(memberTroubles({ view, others: [], listed: [] }, CONTEXT).map(({ message }) => message)).toEqual(
    expected,
  );
});

test('the command that replaces a member keeps its host counted', () => {
  const members = ['a', 'b', 'c'].map((name, i) => ({ ID: BigInt(i + 1), name, isConnected: name !== 'c' }));
  const view = ClusterViewResponse.fromPartial({ name: 'a', members });
  const listed = [Member.fromPartial({ ID: 3n, name: 'c', peerURLs: ['http://c:2380'] })];
  const hosts = [{ name: 'c', presence: 'offline', summary: undefined }] as const;
  const [trouble] = memberTroubles({ view, others: [], listed }, { ...CONTEXT, hosts });
  expect(trouble?.steps?.slice(-2).map(({ command }) => command)).toEqual([
    'confetctl member remove 3 && confetctl forget c',
    'confetctl member remove 3 && confetctl member add c --peer-urls=http://c:2380 --auto-promote',
  ]);
});

test.each([
  [31, []],
  [20, [{ level: 'warning', message: 'certificates of b need renewal: the first expires in 20 days' }]],
  [-1, [{ level: 'error' }]],
])("another member's certificate with %d days left", (days, expected) => {
  const viewOf = (name: string, left: number) =>
    ClusterViewResponse.fromPartial({ name, certificateExpiry: (NOW_MS + left * DAY_MS) / 1_000 });
  const members = { view: viewOf('a', 700), others: [viewOf('b', days)], listed: [] };
  expect(memberTroubles(members, CONTEXT)).toMatchObject(expected);
});
