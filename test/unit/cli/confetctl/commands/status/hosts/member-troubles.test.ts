import { expect, test } from 'vitest';
import { memberTroubles } from '../../../../../../../src/cli/confetctl/commands/status/hosts/member-troubles.js';
import { ClusterViewResponse } from '../../../../../../../src/proto/generated/cluster_view.js';
import { Member } from '../../../../../../../src/proto/generated/etcd_rpc.js';
import { problemOf } from '../../../../../../../src/server/problems/reasons.js';

const CONTEXT = { hosts: [], store: { flags: [], servesKeys: true }, daemon: undefined };

const down = (name: string, from: string) =>
  problemOf('MemberDown', { detail: `${name} from ${from}` }, name);

test('the command that replaces a member keeps its host counted', () => {
  const members = ['a', 'b', 'c'].map((name, i) => ({ ID: BigInt(i + 1), name, isConnected: name !== 'c' }));
  const view = ClusterViewResponse.fromPartial({ name: 'a', members, problems: [down('c', 'a')] });
  const listed = [Member.fromPartial({ ID: 3n, name: 'c', peerURLs: ['http://c:2380'] })];
  const hosts = [{ name: 'c', presence: 'offline', summary: undefined }] as const;
  const [trouble] = memberTroubles({ view, others: [], listed }, { ...CONTEXT, hosts });
  expect(trouble?.steps?.slice(-2).map(({ command }) => command)).toEqual([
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
  const troubles = memberTroubles({ view, others, listed: [] }, CONTEXT);
  expect(troubles.map(({ level, message }) => `${level}: ${message}`)).toEqual([
    'error: d from a',
    'error: members a, b: EIO',
    'error: member c: ENOSPC',
    'warning: c from b',
  ]);
});
