import { type ByteRange, withPrefix } from '../api.ts';

/** The entries that have been admitted: `PREFIXslots/0` and so on. */
export function slotsOf(prefix: string): ByteRange {
  return withPrefix(`${prefix}slots/`);
}

export function slotKey(prefix: string, index: number): string {
  return `${prefix}slots/${index}`;
}

/** The entries that wait. */
export function waitingOf(prefix: string): ByteRange {
  return withPrefix(`${prefix}waiting/`);
}

/**
 * The key of a waiting entry. The bytes of `order` are inverted, so that an entry's predecessor is the key that follows
 * it: to find the key before another one, etcd would load the whole range and sort it. `~` sorts after every digit.
 */
export function waitingKey(prefix: string, order: string, id: bigint): Buffer {
  const inverted = Buffer.from(Buffer.from(order).map((byte) => ~byte)).toString('hex');
  return Buffer.from(`${prefix}waiting/${inverted}~${id.toString(16)}`);
}

/** The entries that are ahead of a waiting one, the nearest first. */
export function aheadOf(prefix: string, key: Buffer): ByteRange {
  return { key: Buffer.concat([key, Buffer.alloc(1)]), rangeEnd: waitingOf(prefix).rangeEnd };
}
