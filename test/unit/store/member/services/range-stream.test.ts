import { expect, test } from 'vitest';
import type { Thenable } from '../../../../../src/lib/thenable.js';
import {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RangeResponse,
} from '../../../../../src/proto/generated/etcd_rpc.js';
import { VirtualClock } from '../../../../sim/clock.js';
import { SimHost } from '../../../../sim/host.js';

const bytes = (text: string): Buffer => Buffer.from(text);

async function started(keys: number, valueBytes: number) {
  const clock = new VirtualClock();
  const member = await clock.until(new SimHost(clock, 1).start());
  await clock.advance(100);
  const value = Buffer.alloc(valueBytes, 'v');
  const puts = Array.from({ length: keys }, (_, number) =>
    member.put(PutRequest.fromPartial({ key: bytes(`k${String(number).padStart(4, '0')}`), value })),
  );
  await clock.until(Promise.all(puts));
  const all = { key: bytes('k'), rangeEnd: bytes('l') };
  const read = async (fields: Partial<RangeRequest>, between?: (part: number) => Thenable<unknown>) => {
    const parts: RangeResponse[] = [];
    for await (const part of member.rangeStream(RangeRequest.fromPartial({ ...all, ...fields }))) {
      parts.push(part);
      await between?.(parts.length);
    }
    return parts;
  };
  return { clock, member, all, read };
}

/** What protobuf makes of several messages that are merged. */
function merged(parts: readonly RangeResponse[]): RangeResponse {
  const last = parts.at(-1) as RangeResponse;
  return { ...last, kvs: parts.flatMap(({ kvs }) => kvs) };
}

test.each([
  {},
  { limit: 1 },
  { limit: 150 },
  { limit: 300 },
  { limit: 1_000 },
  { countOnly: true },
  { keysOnly: true },
  { revision: 100 },
  { revision: 100, limit: 10 },
  { rangeEnd: bytes('') },
  { key: bytes('none'), rangeEnd: bytes('') },
])('the parts are together what Range returns: %o', async (fields) => {
  const { clock, member, all, read } = await started(300, 1_000);
  const whole = await clock.until(member.range(RangeRequest.fromPartial({ ...all, ...fields })));
  const parts = await clock.until(read(fields));
  expect(merged(parts)).toEqual(whole);
  expect(
    parts.slice(0, -1).every(({ header, more, count }) => header === undefined && !more && count === 0),
  ).toBe(true);
});

test('parts are small, and all of one revision, whatever is written meanwhile', async () => {
  const { clock, member, all, read } = await started(300, 1_000);
  const parts = await clock.until(
    read({}, () => member.deleteRange(DeleteRangeRequest.fromPartial({ ...all, key: bytes('k0100') }))),
  );
  expect(parts.length).toBeGreaterThan(4);
  for (const { kvs } of parts) expect(kvs.length).toBeLessThan(70);
  expect(merged(parts)).toMatchObject({ count: 300, more: false, header: { revision: 301 } });
  expect(merged(parts).kvs).toHaveLength(300);
});

test('a revision that is compacted meanwhile is an error, not a result with gaps', async () => {
  const { clock, member, read } = await started(300, 1_000);
  const reading = read({}, async (part) => {
    if (part !== 1) return;
    await member.put(PutRequest.fromPartial({ key: bytes('other') }));
    await member.compact(CompactionRequest.fromPartial({ revision: 302 }));
  });
  await expect(clock.until(reading)).rejects.toMatchObject({ code: 'out_of_range' });
});
