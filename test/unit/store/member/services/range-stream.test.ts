import { expect, test } from 'vitest';
import type { Thenable } from '../../../../../src/lib/thenable.ts';
import {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RangeResponse,
} from '../../../../../src/proto/generated/etcd_rpc.ts';
import { VirtualClock } from '../../../../sim/clock.ts';
import { SimHost } from '../../../../sim/host.ts';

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
  const read = async (fields: Partial<RangeRequest>, between?: (chunk: number) => Thenable<unknown>) => {
    const chunks: RangeResponse[] = [];
    for await (const chunk of member.rangeStream(RangeRequest.fromPartial({ ...all, ...fields }))) {
      chunks.push(chunk);
      await between?.(chunks.length);
    }
    return chunks;
  };
  return { clock, member, all, read };
}

/** Merges several messages as protobuf does. */
function merged(chunks: readonly RangeResponse[]): RangeResponse {
  const last = chunks.at(-1) as RangeResponse;
  return { ...last, kvs: chunks.flatMap(({ kvs }) => kvs) };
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
])('the chunks add up to the response of Range: %o', async (fields) => {
  const { clock, member, all, read } = await started(300, 1_000);
  const whole = await clock.until(member.range(RangeRequest.fromPartial({ ...all, ...fields })));
  const chunks = await clock.until(read(fields));
  expect(merged(chunks)).toEqual(whole);
  expect(
    chunks.slice(0, -1).every(({ header, more, count }) => header === undefined && !more && count === 0),
  ).toBe(true);
});

test('chunks are small, and all from one revision, whatever is written meanwhile', async () => {
  const { clock, member, all, read } = await started(300, 1_000);
  const chunks = await clock.until(
    read({}, () => member.deleteRange(DeleteRangeRequest.fromPartial({ ...all, key: bytes('k0100') }))),
  );
  expect(chunks.length).toBeGreaterThan(4);
  for (const { kvs } of chunks) expect(kvs.length).toBeLessThan(70);
  expect(merged(chunks)).toMatchObject({ count: 300, more: false, header: { revision: 301 } });
  expect(merged(chunks).kvs).toHaveLength(300);
});

test('a revision that is compacted meanwhile is an error, not a result with gaps', async () => {
  const { clock, member, read } = await started(300, 1_000);
  const reading = read({}, async (chunk) => {
    if (chunk !== 1) return;
    await member.put(PutRequest.fromPartial({ key: bytes('other') }));
    await member.compact(CompactionRequest.fromPartial({ revision: 302 }));
  });
  await expect(clock.until(reading)).rejects.toMatchObject({ code: 'out_of_range' });
});
