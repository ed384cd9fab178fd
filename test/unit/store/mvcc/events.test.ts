import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toBytes } from '../../../../src/lib/bytes.ts';
import {
  StoredEvent_Previous as Previous,
  StoredEvent,
  StoredEvent_Kind,
} from '../../../../src/proto/generated/store.ts';
import { decodeEvent, encodeEvent } from '../../../../src/store/mvcc/events.ts';

test('the hand-written encoder produces the same bytes as the generated one', async () => {
  const event = fc.record({
    type: fc.constantFrom('put' as const, 'delete' as const),
    key: fc.uint8Array({ maxLength: 300 }).map((raw) => Buffer.from(raw).toString('latin1')),
    previous: fc.constantFrom(Previous.NONE, Previous.VERSION, Previous.VERSION_AND_RUN),
    expired: fc.constant(false),
  });
  const stamp = fc.record({ timeMs: fc.maxSafeNat(), author: fc.nat() });
  await fc.assert(
    fc.property(event, stamp, (record, origin) => {
      const row = encodeEvent(record, undefined, origin);
      const generated = StoredEvent.encode({
        kind: record.type === 'put' ? StoredEvent_Kind.PUT : StoredEvent_Kind.DELETE,
        key: toBytes(record.key),
        previous: record.previous,
        v2: undefined,
        ...origin,
      }).finish();
      expect(row).toEqual(Buffer.from(generated));
      expect(decodeEvent(row)).toEqual({ ...record, ...origin });
    }),
  );
});
