import { expect, test } from 'vitest';
import {
  type Members,
  memberProblems,
} from '../../../../../../../src/cli/confetctl/commands/status/hosts/member-problems.ts';
import { type Host, joinHosts } from '../../../../../../../src/fleet/index.ts';
import { ClusterViewResponse } from '../../../../../../../src/proto/generated/cluster_view.ts';
import { Member } from '../../../../../../../src/proto/generated/etcd_rpc.ts';
import { problemOf } from '../../../../../../../src/server/problems/reasons.ts';

function troublesOf(members: Members, hosts: readonly Host[] = [], isLocal = false) {
  const { problems } = joinHosts({ reports: [], members: [members.view, ...members.others] });
  return memberProblems(problems, members, {
    hosts,
    store: { flags: [], servesKeys: true },
    daemon: undefined,
    isLocal,
  });
}

const down = (name: string, from: string) =>
  problemOf('MemberDown', { detail: `${name} from ${from}` }, name);

test('the command that replaces a member keeps its host counted', () => {
  const members = ['a', 'b', 'c'].map((name, i) => ({ ID: BigInt(i + 1), name, isConnected: name !== 'c' }));
  const view = ClusterViewResponse.fromPartial({ name: 'a', members, problems: [down('c', 'a')] });
  const listed = [Member.fromPartial({ ID: 3n, name: 'c', peerURLs: ['http://c:2380'] })];
  const hosts = [{ name: 'c', presence: 'offline', summary: undefined }] as const;
  const [trouble] = troublesOf({ view, others: [], listed }, hosts);
  expect(trouble?.reason.steps?.slice(-2).map(({ command }) => command)).toEqual([
    'confetctl member remove 3 && confetctl forget c',
    'confetctl member remove 3 && confetctl member add c --peer-urls=http://c:2380 --auto-promote',
  ]);
});

test('what several members report is printed once, and the first speaks for the cluster', () => {
  const backup = (detail: string) => ({ ...problemOf('BackupFailed', { detail }), scope: 'member' });
  const view = { name: 'a', members: [], problems: [down('d', 'a'), backup('EIO')] };
  const others = [
    { name: 'b', members: [], problems: [down('c', 'b'), down('d', 'b'), backup('EIO')] },
    { name: 'c', members: [], problems: [backup('ENOSPC')] },
  ];
  const troubles = troublesOf({ view, others, listed: [] });
  expect(troubles.map(({ state, reason }) => `${state}: ${reason.message}`)).toEqual([
    'failed: d from a',
    'failed: members a, b: EIO',
    'failed: member c: ENOSPC',
    'warning: c from b',
  ]);
});

test('with --local, a critical problem and a second cluster are errors, but a failed backup is not', () => {
  const problems = [
    problemOf('StoreFull', {}),
    problemOf('SecondCluster', { name: 'a', claimedBy: 'b' }),
    { ...problemOf('BackupFailed', { detail: 'no space left' }), scope: 'member' },
  ];
  const troubles = troublesOf(
    { view: { name: 'a', members: [], problems }, others: [], listed: [] },
    [],
    true,
  );
  expect(troubles.map(({ state, reason }) => `${state}: ${reason.code}`)).toEqual([
    'failed: StoreFull',
    'failed: SecondCluster',
    'warning: BackupFailed',
  ]);
});
