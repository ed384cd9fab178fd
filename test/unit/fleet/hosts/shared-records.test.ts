import { expect, test } from 'vitest';
import { type ReadKeys, SharedRecords } from '../../../../src/fleet/hosts/shared-records.ts';
import { type FakeHost, fakeKeys, fakeRecords } from '../../../support/fleet-records.ts';

const NO_LIMIT = { records: 1_000, bytes: 1_000_000 };

/** Hosts, and a store that has their records and remembers the keys that were read. */
function fleet(fakes: readonly FakeHost[]) {
  const values = new Map(fakes.flatMap((fake) => [...fakeKeys(fake)]));
  const keysRead: string[] = [];
  const read: ReadKeys = async (keys) => {
    keysRead.push(...keys);
    return keys.map((key) => ({ key, value: values.get(key) ?? '', lease: 1n, modRevision: 9 }));
  };
  return { hosts: fakes.map((fake) => fakeRecords(fake).host), read, keysRead };
}

test('a record is read once, from the first host that has it', async () => {
  const { hosts, read, keysRead } = fleet(
    ['/x', '/x', '/y'].map((dest, index) => ({ name: `h${index}`, files: [dest] })),
  );
  const records = await SharedRecords.resources().load(hosts, read, NO_LIMIT);
  await records.load(hosts.toReversed(), read, NO_LIMIT);
  expect(keysRead).toEqual(['/_confetd/resources/h0', '/_confetd/resources/h2']);
  expect(hosts.map((host) => records.of(host)?.files[0]?.dest)).toEqual(['/x', '/x', '/y']);
});

test("a record that has changed since the summary isn't taken for the one that the summary names", async () => {
  const { hosts } = fleet([{ name: 'a', details: { errors: ['old'] } }]);
  const { read } = fleet([{ name: 'a', details: { errors: ['new'] } }]);
  const records = await SharedRecords.details().load(hosts, read, NO_LIMIT);
  expect(hosts.map((host) => records.of(host))).toEqual([undefined]);
});

test('no more is read once the records are too large', async () => {
  const { hosts, read, keysRead } = fleet(
    Array.from({ length: 100 }, (_, index) => ({
      name: `h${index}`,
      details: { errors: [`${index}`.repeat(1_000)] },
    })),
  );
  await SharedRecords.details().load(hosts, read, { ...NO_LIMIT, bytes: 5_000 });
  expect(keysRead).toHaveLength(6);
});
