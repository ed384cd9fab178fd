import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EventQueue } from '../../../../src/render/hooks/event-queue.ts';
import { put } from './events.ts';

describe('EventQueue', () => {
  const limits = { maxEvents: 4, maxBytes: 10_000, maxKeys: 6 };

  test('always keeps the last change of each key, in order, until there are too many keys', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.constantFrom('/a', '/b', '/c', '/d', '/e', '/f'), { minLength: 1, maxLength: 60 }),
        (keys) => {
          const queue = new EventQueue(limits);
          for (const [at, key] of keys.entries()) queue.add({ revision: at, events: [put(key, at)] });
          const input = queue.drain();
          expect([input?.count, input?.revision]).toEqual([keys.length, keys.length - 1]);
          expect(input?.gap?.cause).toBe(input?.events.length === keys.length ? undefined : 'dropped');
          const events = input?.events ?? [];
          const revisions = events.map(({ modRevision }) => modRevision);
          expect(revisions).toEqual([...revisions].sort((a, b) => a - b));
          for (const key of keys) {
            expect(events.findLast((event) => event.key === key)?.modRevision).toBe(keys.lastIndexOf(key));
          }
          if (keys.length <= 4) expect(events).toHaveLength(keys.length);
          expect(queue.drain()).toBeUndefined();
        },
      ),
    );
  });

  test('holds a bounded number of keys and bytes, and reports a gap for the rest', () => {
    const queue = new EventQueue(limits);
    for (let at = 0; at < 1000; at++) queue.add({ revision: at, events: [put(`/k${at}`, at)] });
    const many = queue.drain();
    expect(many?.events.length).toBeLessThanOrEqual(12);
    expect(many?.events.at(-1)?.key).toBe('/k999');
    expect(many).toMatchObject({ count: 1000, gap: { cause: 'dropped' } });

    const large = new EventQueue({ ...limits, maxKeys: 1000 });
    for (let at = 0; at < 100; at++)
      large.add({ revision: at, events: [put(`/k${at}`, at, 'x'.repeat(2000))] });
    const kept = large.drain();
    expect(kept?.events.reduce((sum, { value }) => sum + 2 * value.length, 0)).toBeLessThanOrEqual(
      160_000 + 4000,
    );
    expect(kept?.gap?.cause).toBe('dropped');
  });
});
