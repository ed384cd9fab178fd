import { expect, test } from 'vitest';
import { readConfig } from '../../../../src/config/config.ts';
import { settingsConflicts } from '../../../../src/main/daemon/existing-member.ts';
import { hashClusterToken, memberId } from '../../../../src/store/cluster/identity.ts';
import type { StoredCluster } from '../../../../src/store/member/member-service.ts';
import { BAD_INITIAL_CLUSTER, PROXY_IGNORED } from '../../../support/messages.ts';

const url = (name: string): string => `http://${name}:2380`;
const initial = (...names: string[]): string =>
  `--initial-cluster=${names.map((name) => `${name}=${url(name)}`).join()}`;
const member = (name: string, peerUrl = url(name)) => ({
  id: memberId([url(name)], 'etcd-cluster'),
  name,
  peerUrls: [peerUrl],
  clientUrls: [],
  isLearner: false,
});
const [a, b, c, d] = [member('a'), member('b'), member('c'), member('d')];
const DISCOVERY = 'http://discovery:2379/v2/keys/token';
const identity = {
  memberId: a.id,
  clusterTokenDigest: hashClusterToken('etcd-cluster'),
  joinedExistingCluster: false,
};
const joinedIdentity = { ...identity, joinedExistingCluster: true };

function report(args: readonly string[], stored: Partial<StoredCluster>): string[] {
  const config = readConfig(['--name=a', '--data-dir=/data', ...args], {});
  if (config === undefined) throw new Error('no configuration');
  return settingsConflicts(config, { identity, members: [a], removed: 0, isRestored: false, ...stored });
}

test.each<[string, string[], Partial<StoredCluster>]>([
  ['no cluster settings', [], { members: [a, b, c] }],
  ['the first members', [initial('a', 'b', 'c')], { members: [a, b, c] }],
  ['an added member', [initial('a')], { members: [a, b] }],
  ['a replaced member', [initial('a', 'b', 'c')], { members: [a, b, d], removed: 1 }],
  ['the survivor of a cluster', [initial('a', 'b', 'c')], { removed: 2 }],
  ['a member that has moved', [initial('a', 'b')], { members: [a, { ...member('b', url('x')), name: 'x' }] }],
  ['a member that has not started', [initial('a', 'b')], { members: [a, { ...b, id: 1n, name: '' }] }],
  ['another token', [initial('a', 'b'), '--initial-cluster-token=x'], { members: [a, b] }],
  ['a restore with other members', [initial('a', 'b', 'c')], { members: [a, b, d], isRestored: true }],
  [
    'a proxy in the list of a joined member',
    [initial('a', 'b', 'd')],
    { members: [a, b], identity: joinedIdentity },
  ],
  ['a member that is still joining', [initial('a', 'b')], { members: [] }],
  ['a discovered cluster', [`--discovery=${DISCOVERY}`], { members: [a, b] }],
  [
    'a discovered cluster of one',
    [`--discovery=${DISCOVERY}`],
    { identity: { ...identity, clusterTokenDigest: hashClusterToken(DISCOVERY) } },
  ],
])('%s is not a conflict', (_what, args, stored) => {
  expect(report(args, stored)).toEqual([]);
});

test.each<[string[], Partial<StoredCluster>, RegExp]>([
  [
    [initial('a', 'b', 'c')],
    {},
    /^--initial-cluster has no effect: b, c never joined.*member add b --peer-urls=http:\/\/b:2380 --auto-promote.*member add c .*\/data\/member/,
  ],
  [[initial('a', 'b', 'c')], { isRestored: true }, /b, c never joined/],
  [[initial('a', 'x', 'y')], { members: [a, b, d], removed: 1 }, /x, y never joined/],
  [[initial('a', 'x', 'y')], { members: [a, b], identity: joinedIdentity }, /x, y never joined/],
  [['--initial-cluster=a'], {}, new RegExp(`is ${BAD_INITIAL_CLUSTER}`)],
  [[`--discovery=${DISCOVERY}`], {}, /^--discovery has no effect/],
  [['--discovery-srv=example.com'], {}, /^--discovery-srv has no effect/],
  [['--proxy=on'], {}, new RegExp(`^${PROXY_IGNORED}.*proxy, stop confetd and move /data/member away`)],
  [['--proxy=readonly'], { members: [a, b] }, new RegExp(`^${PROXY_IGNORED}.*member remove`)],
  [['--name=b'], { members: [a, b] }, /^--name b is also the name of member/],
  [['--name=x', initial('a', 'b')], { members: [a, b] }, /^--name x is not in --initial-cluster/],
  [
    [`--initial-advertise-peer-urls=${url('x')}`],
    {},
    /confetctl member update \w+ --peer-urls=http:\/\/x:2380/,
  ],
])('%j is reported', (args, stored, message) => {
  expect(report(args, stored)).toEqual([expect.stringMatching(message)]);
});
