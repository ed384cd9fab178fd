import { expect } from 'vitest';
import {
  HashKVRequest,
  KVService,
  MaintenanceService,
  RangeRequest,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { bytes } from '../../compat/etcd/rpc.ts';
import type { Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { eventually } from '../../support/daemon.ts';
import { checkLinearizable } from '../../support/linearizability/check.ts';
import { type Change, MemberHistory } from './member-history.ts';
import type { Workload } from './workload.ts';

/**
 * Verifies a finished workload, and prints its statistics. The history must be linearizable, every running member must
 * have each acknowledged write at the acknowledged revision, and all members and `live` watches must agree on the
 * history and its hash.
 */
export async function verify(
  title: string,
  cluster: Cluster,
  workload: Workload,
  live: readonly MemberHistory[] = [],
): Promise<void> {
  const members = cluster.members.filter(({ running }) => running);
  const verdict = checkLinearizable(workload.history.operations);
  expect('explanation' in verdict ? verdict.explanation : verdict.verdict).toBe('linearizable');

  const newest = await newestRevision(members);
  const watches = [...live, ...(await Promise.all(members.map((member) => MemberHistory.open(member))))];
  const histories = await Promise.all(watches.map((watch) => watch.upTo(newest)));
  const [first] = histories;
  for (const [at, history] of histories.entries()) {
    expect([at, history.length]).toEqual([at, first?.length]);
    expect([at, history.findIndex((change, index) => !isSameChange(change, first?.[index]))]).toEqual([
      at,
      -1,
    ]);
  }
  const missing = workload.acknowledged.filter(
    ({ key, value, revision }) => !isSameChange(first?.[revision - 2], { key, value }),
  );
  expect(missing).toEqual([]);
  const hashes = await Promise.all(
    members.map((member) =>
      member.call(MaintenanceService.hashKv, HashKVRequest.fromPartial({ revision: newest })),
    ),
  );
  expect(new Set(hashes.map(({ hash }) => hash)).size).toBe(1);
  printStatistics(title, cluster, workload);
}

/** Prints the statistics of a workload. */
function printStatistics(
  title: string,
  { kind, electionMs }: Cluster,
  { acknowledged, unknown, longestGapMs }: Workload,
): void {
  const gap = `${Math.round(longestGapMs)} ms (${(longestGapMs / electionMs).toFixed(1)} election timeouts)`;
  process.stderr.write(
    `${title} [${kind}]: ${acknowledged.length} writes acknowledged, ${unknown} of unknown outcome, none lost; longest time without a write ${gap}\n`,
  );
}

/** Gets the current revision with a linearizable read, and waits until every member has applied it. */
async function newestRevision(members: readonly ClusterMember[]): Promise<number> {
  const revision = async (member: ClusterMember, serializable: boolean): Promise<number> => {
    const request = RangeRequest.fromPartial({ key: bytes('x'), serializable });
    return (await member.call(KVService.range, request)).header?.revision ?? 0;
  };
  const [any] = members;
  if (any === undefined) throw new Error('no member to ask');
  const newest = await eventually(() => revision(any, false));
  for (const member of members) {
    await eventually(
      async () => {
        if ((await revision(member, true)) < newest) throw new Error('behind');
      },
      { what: () => `${member.name} is behind revision ${newest}:\n${member.process?.output ?? ''}` },
    );
  }
  return newest;
}

function isSameChange(first: Change | undefined, second: Change | undefined): boolean {
  return first !== undefined && first.key === second?.key && first.value === second.value;
}
