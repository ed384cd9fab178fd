import { describe, expect, test } from 'vitest';
import { writeFile } from '../../../../src/lib/io/disk.ts';
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseTimeToLiveRequest,
  RangeRequest,
  TxnRequest,
} from '../../../../src/proto/generated/etcd_rpc.ts';
import { FROZEN_ALARM, putOp } from '../../../../src/proto/index.ts';
import { ANONYMOUS } from '../../../../src/store/auth/types.ts';
import { Proposer } from '../../../../src/store/member/consensus/proposer.ts';
import type { RequestKind } from '../../../../src/store/member/log/entry-codec.ts';
import type { WatchBatch } from '../../../../src/store/mvcc/types.ts';
import { wrap } from '../../../sim/wrap.ts';
import { STORE_FROZEN } from '../../../support/messages.ts';
import { bytes, get, put, started, textAt } from './single-member.ts';

describe('a new cluster of one', () => {
  test('is at revision 1 and raft index 4, as etcd is after its start', async () => {
    const { clock, member } = await started();
    expect(member.revision).toBe(1);
    expect(member.status()).toMatchObject({ term: 2, committedIndex: 4, appliedIndex: 4, errors: [] });
    const { members } = await clock.until(member.memberList({ linearizable: true }));
    expect(members).toEqual([
      {
        ID: 0x8e9e05c52164694dn,
        name: 'default',
        peerURLs: ['http://localhost:2380'],
        clientURLs: ['http://localhost:2379'],
        isLearner: false,
      },
    ]);
  });

  test('resumes after a clean stop, in a new term', async () => {
    const { clock, host, member } = await started();
    await clock.until(member.put(put('/a', '1')));
    await clock.until(member.stop());
    await expect(clock.until(member.put(put('/a', '2')))).rejects.toThrow('etcdserver: server stopped');
    const again = await clock.until(host.start());
    expect(await textAt(clock, again, '/a')).toBe('1');
    expect(again.revision).toBe(2);
    expect(again.term).toBe(3);
  });

  test('keeps its identity even if the flags for a new cluster have changed', async () => {
    const { clock, host, member } = await started();
    await clock.until(member.stop());
    const { parseInitialCluster } = await import('../../../../src/store/cluster/initial-cluster.ts');
    const cluster = parseInitialCluster({
      initialCluster: 'default=http://localhost:2380,other=http://localhost:2390',
      token: 'another',
      name: 'default',
      advertisePeerUrls: ['http://localhost:2380'],
    });
    const again = await clock.until(host.start({ cluster, clusterToken: 'another' }));
    expect(again.identity).toEqual(member.identity);
    expect((await clock.until(again.memberList({ linearizable: true }))).members).toHaveLength(1);
  });
});

describe('acknowledgement', () => {
  test('etcd #14370: a put on a single node is not acknowledged before its sync', async () => {
    const { clock, host, member } = await started();
    let syncs = 0;
    let acknowledged = false;
    host.disk.failWhen((step) => {
      if (step.operation === 'sync' && step.path.includes('/wal/')) {
        syncs++;
        expect(acknowledged).toBe(false);
      }
      return undefined;
    });
    const before = syncs;
    await clock.until(
      Promise.resolve(member.put(put('/a', '1'))).then(() => {
        acknowledged = true;
      }),
    );
    expect(syncs).toBe(before + 1);
  });

  test('concurrent puts share one sync', async () => {
    const { clock, host, member } = await started();
    let syncs = 0;
    host.disk.failWhen((step) => {
      if (step.operation === 'sync' && step.path.includes('/wal/')) syncs++;
      return undefined;
    });
    const responses = await clock.until(
      Promise.all(Array.from({ length: 20 }, (_, at) => member.put(put(`/k/${at}`, 'v')))),
    );
    expect(responses.map(({ header }) => header?.revision)).toEqual(responses.map((_, at) => at + 2));
    expect(syncs).toBeLessThanOrEqual(2);
  });

  test('a request over the size limit is rejected before it reaches the log', async () => {
    const { clock, member } = await started(1, { maxRequestBytes: 1000 });
    await expect(clock.until(member.put(put('/a', 'x'.repeat(1001))))).rejects.toThrow(
      'etcdserver: request is too large',
    );
    expect(member.pendingProposals).toBe(0);
    expect(member.revision).toBe(1);
  });
});

describe('fatal errors', () => {
  const row = (key: string, fields: object) => [
    { table: 'meta' as const, key, value: bytes(JSON.stringify(fields)) },
  ];

  test('a state that is ahead of its log', async () => {
    const { clock, host, member } = await started();
    await clock.until(member.stop());
    await clock.until(host.state.write(row('applied', { format: 1, index: 999, term: 2, revision: 5 })));
    await expect(clock.until(host.start())).rejects.toThrow(/ends at entry \d+, but the state holds 999/);
  });

  test('a database of a newer format is refused before anything is written to it', async () => {
    const { clock, host, member } = await started();
    await clock.until(member.stop());
    await clock.until(host.state.write(row('applied', { format: 99 })));
    const boot = host.state.get('meta', 'boot')?.toString();
    await expect(clock.until(host.start())).rejects.toThrow('was written by a newer confetd (format 99');
    expect([boot, host.state.get('meta', 'boot')?.toString()]).toEqual(['1', '1']);
  });

  test.each([
    ['6\n', 'was written by a newer confetd (format 6'],
    ['3\n', 'was written by an older confetd'],
    ['', 'FORMAT is damaged'],
  ])('a directory of format %j', async (format, message) => {
    const { clock, host, member } = await started();
    await clock.until(member.stop());
    await clock.until(host.disk.remove('/data/member/snap/FORMAT'));
    await clock.until(writeFile(host.disk, '/data/member/snap/FORMAT', [Buffer.from(format)]));
    await expect(clock.until(host.start())).rejects.toThrow(message);
  });

  test('an entry that it does not know: it halts, and halts again at the next start', async () => {
    const { clock, host, member } = await started();
    const future = { $case: 'of the future' } as unknown as RequestKind;
    const undo = wrap(
      Proposer.prototype,
      'propose',
      (propose) =>
        function (this: Proposer) {
          return propose.call(this, future, ANONYMOUS) as never;
        },
    );
    const proposed = member.put(put('/a', '0'));
    undo();
    await expect(clock.until(proposed)).rejects.toThrow('etcdserver: server stopped');
    expect(host.halted?.message).toContain('was written by a newer confetd');
    await expect(clock.until(member.put(put('/a', '1')))).rejects.toThrow('etcdserver: server stopped');
    host.crashProcess();
    await expect(clock.until(host.start())).rejects.toThrow('was written by a newer confetd');
  });
});

describe('requests', () => {
  test('a transaction is one revision to watchers, and all or nothing', async () => {
    const { clock, member } = await started();
    const batches: WatchBatch[] = [];
    member.watch(
      { key: '\0', end: '\0', startRevision: 0, noPut: false, noDelete: false },
      { deliver: (batch) => batches.push(batch) > 0, compacted: () => undefined },
    );
    const operation = (key: string, lease = 0n) => ({
      request: { $case: 'requestPut' as const, value: put(key, 'v', lease) },
    });
    const txn = (...success: ReturnType<typeof operation>[]) => TxnRequest.fromPartial({ success });
    await clock.until(member.txn(txn(operation('/a'), operation('/b'))));
    await expect(clock.until(member.txn(txn(operation('/c'), operation('/d', 7n))))).rejects.toThrow(
      'etcdserver: requested lease not found',
    );
    await clock.advance(0);
    expect(batches.map(({ revision, events }) => [revision, events.map(({ kv }) => kv.key)])).toEqual([
      [2, ['/a', '/b']],
    ]);
    expect(await textAt(clock, member, '/c')).toBeUndefined();
  });

  test('history before a compaction is unreadable, but the compacted revision itself is readable', async () => {
    const { clock, member } = await started();
    for (const value of ['1', '2', '3']) await clock.until(member.put(put('/a', value)));
    await clock.until(member.compact(CompactionRequest.fromPartial({ revision: 3, physical: true })));
    const at = (revision: number) => member.range(RangeRequest.fromPartial({ key: bytes('/a'), revision }));
    await expect(clock.until(at(2))).rejects.toThrow('required revision has been compacted');
    expect((await clock.until(at(3))).kvs[0]?.value.toString()).toBe('2');
    await expect(clock.until(at(9))).rejects.toThrow('required revision is a future revision');
  });

  test('a read-only transaction costs no entry in the log', async () => {
    const { clock, member } = await started();
    await clock.until(member.put(put('/a', '1')));
    const { appliedIndex } = member.status();
    const request = TxnRequest.fromPartial({
      success: [{ request: { $case: 'requestRange', value: get('/a') } }],
    });
    const { succeeded, responses } = await clock.until(member.txn(request));
    expect(succeeded).toBe(true);
    expect(responses[0]?.response).toMatchObject({ $case: 'responseRange', value: { count: 1 } });
    expect(member.status().appliedIndex).toBe(appliedIndex);
  });
});

describe('leases', () => {
  test('the keys of an expired lease are deleted in one revision', async () => {
    const { clock, member } = await started();
    const { ID, TTL } = await clock.until(member.leases.grant(LeaseGrantRequest.fromPartial({ TTL: 5 })));
    expect(TTL).toBe(5);
    // The member's two lowest bytes lead the ID.
    expect(ID >> 48n).toBe(0x694dn);
    for (const key of ['/b', '/a']) await clock.until(member.put(put(key, 'v', ID)));
    await clock.advance(4_900);
    expect(await textAt(clock, member, '/a')).toBe('v');
    const { revision } = member;
    await clock.advance(1_500);
    expect(await textAt(clock, member, '/a')).toBeUndefined();
    expect(member.revision).toBe(revision + 1);
    expect(await clock.until(member.leases.keepAlive(ID))).toBe(0);
    const gone = await clock.until(member.leases.timeToLive(LeaseTimeToLiveRequest.fromPartial({ ID })));
    expect(gone.TTL).toBe(-1);
  });

  test('a restart resets each lease to its full TTL, so that none expires early', async () => {
    const { clock, host, member } = await started();
    const { ID } = await clock.until(member.leases.grant(LeaseGrantRequest.fromPartial({ TTL: 10 })));
    await clock.until(member.put(put('/a', 'v', ID)));
    await clock.advance(9_000);
    host.crashProcess();
    const again = await clock.until(host.start());
    await clock.advance(9_000);
    expect(await textAt(clock, again, '/a')).toBe('v');
    await clock.advance(2_000);
    expect(await textAt(clock, again, '/a')).toBeUndefined();
  });

  test('a TTL shorter than one and a half election timeouts is raised to that', async () => {
    const { clock, member } = await started();
    const { TTL } = await clock.until(member.leases.grant(LeaseGrantRequest.fromPartial({ TTL: 1 })));
    expect(TTL).toBe(2);
  });
});

test('a start may take longer than the read timeout', async () => {
  const { clock, host, member } = await started();
  await clock.until(member.put(put('/a', '1')));
  host.crashProcess();
  host.disk.setMaxLatency(5_000);
  const again = await clock.until(host.start());
  expect(await textAt(clock, again, '/a')).toBe('1');
});

test('an alarm of an unknown type does not break the status', async () => {
  const { clock, member } = await started();
  const unknown = 7 as AlarmType;
  await clock.until(
    member.alarm({ action: AlarmRequest_AlarmAction.Activate, memberID: 1n, alarm: unknown }),
  );
  expect(member.status().errors).toEqual(['memberID:1 alarm:7 ']);
});

test('an alarm of an unknown type does not become NOSPACE or CORRUPT after a restart', async () => {
  const { clock, host, member } = await started();
  const unknown = [257, 258, -255].map((type) => type as AlarmType);
  for (const alarm of unknown)
    await clock.until(member.alarm({ action: AlarmRequest_AlarmAction.Activate, memberID: 1n, alarm }));
  const { errors } = member.status();
  await clock.until(member.stop());
  const again = await clock.until(host.start());
  await clock.until(again.put(put('/a', '1')));
  expect(again.status().errors).toEqual(errors);
});

test('no alarm is forgotten in a restart, however many there are', async () => {
  const { clock, host, member } = await started();
  const raise = (id: number) =>
    member.alarm({
      action: AlarmRequest_AlarmAction.Activate,
      memberID: BigInt(id),
      alarm: AlarmType.Nospace,
    });
  await clock.until(Promise.allSettled(Array.from({ length: 2_001 }, (_, id) => raise(id))));
  const { errors } = member.status();
  await clock.until(member.stop());
  expect((await clock.until(host.start())).status().errors).toHaveLength(errors.length);
});

test('a frozen store refuses changes and expires no lease, also after a restart, until it is disarmed', async () => {
  const { clock, host, member: first } = await started();
  const { ID } = await clock.until(first.leases.grant({ ID: 0n, TTL: 5 }));
  await clock.until(first.put(put('a', 'leased', ID)));
  const alarm = { memberID: 0n, alarm: FROZEN_ALARM };
  await clock.until(first.alarm({ ...alarm, action: AlarmRequest_AlarmAction.Activate }));
  await clock.until(first.stop());
  const member = await clock.until(host.start());
  const changes: readonly (() => unknown)[] = [
    () => member.put(put('b', '1')),
    () => member.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes('a') })),
    () => member.txn({ compare: [], success: [putOp(put('b', '1'))], failure: [] }),
    () => member.leases.grant({ ID: 0n, TTL: 5 }),
    () => member.leases.revoke({ ID }),
  ];
  for (const change of changes)
    await expect(clock.until(Promise.resolve(change()))).rejects.toThrow(STORE_FROZEN);
  await clock.advance(20_000);
  expect([await textAt(clock, member, 'a'), member.revision]).toEqual(['leased', 2]);
  expect(member.status().errors).toEqual(['memberID:0 alarm:FROZEN ']);
  await clock.until(member.alarm({ ...alarm, action: AlarmRequest_AlarmAction.Deactivate }));
  await clock.advance(4_000);
  expect(await textAt(clock, member, 'a')).toBe('leased');
  await clock.advance(2_000);
  expect(await textAt(clock, member, 'a')).toBeUndefined();
});

test('a frozen store renews a lease whose owner has missed its TTL', async () => {
  const { clock, member } = await started();
  const { ID } = await clock.until(member.leases.grant({ ID: 0n, TTL: 5 }));
  const alarm = { memberID: 0n, alarm: FROZEN_ALARM, action: AlarmRequest_AlarmAction.Activate };
  await clock.until(member.alarm(alarm));
  const { appliedIndex } = member.status();
  await clock.advance(20_000);
  expect(await clock.until(member.leases.keepAlive(ID))).toBe(5);
  expect(member.status().appliedIndex).toBe(appliedIndex);
});
