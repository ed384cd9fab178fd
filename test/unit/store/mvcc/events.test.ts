import fc from 'fast-check';
import { expect, it } from 'vitest';
import { toBytes } from '../../../../src/lib/bytes.js';
import { StoredEvent, StoredEvent_Kind } from '../../../../src/proto/generated/store.js';
import { decodeEvent, encodeEvent } from '../../../../src/store/mvcc/events.js';

it('an event written by hand is byte for byte what the generated code writes', () => {
  const event = fc.record({
    type: fc.constantFrom('put' as const, 'delete' as const),
    key: fc.uint8Array({ maxLength: 300 }).map((raw) => Buffer.from(raw).toString('latin1')),
    previous: fc.oneof(fc.constantFrom(0, 127, 128, 2 ** 31, 2 ** 32), fc.maxSafeNat()),
    expired: fc.constant(false),
  });
  const stamp = fc.record({ timeMs: fc.maxSafeNat(), author: fc.nat() });
  fc.assert(
    fc.property(event, stamp, (one, made) => {
      const row = encodeEvent(one, undefined, made);
      const generated = StoredEvent.encode({
        kind: one.type === 'put' ? StoredEvent_Kind.PUT : StoredEvent_Kind.DELETE,
        key: toBytes(one.key),
        previous: one.previous,
        v2: undefined,
        ...made,
      }).finish();
      expect(row).toEqual(Buffer.from(generated));
      expect(decodeEvent(row)).toEqual({ ...one, ...made });
    }),
  );
});
