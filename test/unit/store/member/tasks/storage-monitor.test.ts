import { describe, expect, test } from 'vitest';
import {
  AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmType,
  CompactionRequest,
  DeleteRangeRequest,
  RangeRequest,
} from '../../../../../src/proto/generated/etcd_rpc.ts';
import { bytes, put, started, textAt } from '../single-member.ts';

describe('quota', () => {
  test('raises NOSPACE when it is reached: until that is disarmed, puts are rejected, but deletes and compactions are not', async () => {
    const { clock, host, member } = await started(1, { quotaBytes: 20_000 });
    const value = 'x'.repeat(2_000);
    let rejection: unknown;
    for (let at = 0; at < 30 && rejection === undefined; at++) {
      await clock.until(member.put(put(`/k/${at}`, value))).catch((error: unknown) => {
        rejection = error;
      });
    }
    expect(rejection).toMatchObject({
      code: 'resource_exhausted',
      message: 'etcdserver: mvcc: database space exceeded',
    });
    await clock.advance(100);
    const memberID = member.identity.memberId;
    expect(member.status().errors).toEqual([`memberID:${memberID} alarm:NOSPACE `]);
    // The alarm is replicated, so it survives a restart and still blocks puts.
    host.crashProcess();
    const again = await clock.until(host.start({ quotaBytes: 2 ** 31 }));
    await expect(clock.until(again.put(put('/a', '1')))).rejects.toThrow('database space exceeded');
    const everything = DeleteRangeRequest.fromPartial({ key: bytes('\0'), rangeEnd: bytes('\0') });
    expect((await clock.until(again.deleteRange(everything))).deleted).toBeGreaterThan(0);
    await clock.until(again.compact(CompactionRequest.fromPartial({ revision: again.revision })));
    await clock.until(
      again.alarm(
        AlarmRequest.fromPartial({
          action: AlarmRequest_AlarmAction.Deactivate,
          alarm: AlarmType.Nospace,
          memberID,
        }),
      ),
    );
    await clock.until(again.put(put('/a', '1')));
    expect(again.status().errors).toEqual([]);
  });

  test('puts succeed immediately after deleting, compacting and disarming', async () => {
    const { clock, member } = await started(1, { quotaBytes: 20_000 });
    const value = 'x'.repeat(2_000);
    const fill = async () => {
      for (let at = 0; at < 30; at++) await clock.until(member.put(put(`/k/${at}`, value)));
    };
    await expect(fill()).rejects.toThrow('database space exceeded');
    await clock.advance(100);
    const everything = DeleteRangeRequest.fromPartial({ key: bytes('\0'), rangeEnd: bytes('\0') });
    await clock.until(member.deleteRange(everything));
    await clock.until(member.compact(CompactionRequest.fromPartial({ revision: member.revision })));
    const alarm = { action: AlarmRequest_AlarmAction.Deactivate, alarm: AlarmType.Nospace };
    await clock.until(
      member.alarm(AlarmRequest.fromPartial({ ...alarm, memberID: member.identity.memberId })),
    );
    for (let at = 0; at < 4; at++) await clock.until(member.put(put(`/k/${at}`, value)));
    await clock.advance(5_000);
    expect(member.status().errors).toEqual([]);
  });
});

describe('automatic compaction', () => {
  const WEEK_MS = 7 * 24 * 3_600_000;

  test('history that takes too much of the quota is compacted before puts are rejected', async () => {
    const { clock, member } = await started(1, {
      quotaBytes: 40_000,
      autoCompaction: { mode: 'periodic', retentionMs: WEEK_MS, maxBytes: 10_000 },
    });
    for (let at = 0; at < 100; at++) {
      await clock.until(member.put(put('/a', `${at}${'x'.repeat(1_000)}`)));
      await clock.advance(200);
    }
    await clock.advance(2_000);
    expect(member.status().errors).toEqual([]);
    expect(member.status().dbSizeInUse).toBeLessThan(15_000);
    // The newest history is kept.
    const before = RangeRequest.fromPartial({ key: bytes('/a'), revision: member.revision - 1 });
    expect((await clock.until(member.range(before))).kvs[0]?.value.toString()).toMatch(/^98x/);
  });

  test('old history is compacted, and a restart does not reset its age', async () => {
    const autoCompaction = { mode: 'periodic', retentionMs: 20 * 60_000 } as const;
    const { clock, host, member } = await started(1, { autoCompaction });
    await clock.until(member.put(put('/a', 'old')));
    await clock.until(member.put(put('/a', 'old too')));
    const old = member.revision;
    await clock.advance(10 * 60_000);
    await clock.until(member.put(put('/a', 'new')));
    await clock.until(member.put(put('/a', 'newest')));
    host.crashProcess();
    const again = await clock.until(host.start({ autoCompaction }));
    const at = (revision: number) =>
      clock.until(again.range(RangeRequest.fromPartial({ key: bytes('/a'), revision })));
    expect((await at(old - 1)).kvs[0]?.value.toString()).toBe('old');
    await clock.advance(15 * 60_000);
    await expect(at(old - 1)).rejects.toThrow('required revision has been compacted');
    expect((await at(old)).kvs[0]?.value.toString()).toBe('old too');
    expect((await at(old + 1)).kvs[0]?.value.toString()).toBe('new');
  });
});

describe('defragmentation', () => {
  test('writes continue meanwhile, and none is lost', async () => {
    const { clock, host, member } = await started(3);
    const puts = async (from: number) => {
      for (let at = from; at < from + 200; at++) await member.put(put(`/k/${at}`, `${at}`));
    };
    const work = Promise.all([puts(0), puts(200), member.defragment().then(() => member.defragment())]);
    await clock.until(work);
    host.losePower();
    const again = await clock.until(host.start());
    for (let at = 0; at < 400; at++) expect(await textAt(clock, again, `/k/${at}`)).toBe(`${at}`);
  });

  test('a disk without space for it, even with the reserve, leaves everything as it was', async () => {
    const { clock, host, member } = await started(4);
    await clock.until(member.put(put('/a', 'x'.repeat(1_000))));
    await clock.advance(1_000);
    host.disk.failWhen(({ operation, path }) =>
      operation === 'write' && path.includes('/db.tmp/') ? 'ENOSPC' : undefined,
    );
    await expect(clock.until(member.defragment())).rejects.toThrow();
    host.disk.failWhen(undefined);
    await clock.until(member.put(put('/b', '1')));
    expect(host.halted).toBeUndefined();
    await clock.until(member.defragment());
    expect(await textAt(clock, member, '/b')).toBe('1');
  });
});
