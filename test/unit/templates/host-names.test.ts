import { describe, expect, test } from 'vitest';
import { findAddresses, type NameSources } from '../../../src/templates/host-names.ts';

// test/compat/confd/lookups.test.ts compares the rules for names with confd. These are the cases without an answer.

const FAILS = 'SERVFAIL';
/** By family and name, such as `4 web.a.`. Other names don't exist. */
type Zone = Readonly<Record<string, readonly string[] | typeof FAILS>>;

function find(host: string, zone: Zone, { family, last }: { family?: 4 | 6; last?: string[] } = {}) {
  const sources: NameSources = {
    hostname: 'host',
    read: (path) => (path === '/etc/resolv.conf' ? 'search a b\n' : ''),
    addresses: async (name, queried) => {
      const found = zone[`${queried} ${name}`] ?? [];
      if (found === FAILS) throw new Error(FAILS);
      return found;
    },
    services: async () => [],
    briefly: (query) => query,
  };
  return findAddresses({ type: 'address', host, ...(family && { family }) }, last, sources);
}

describe('the search list', () => {
  test('continues after a name without an answer', async () => {
    expect(await find('web', { '4 web.a.': FAILS, '4 web.b.': ['10.0.0.1'] })).toEqual(['10.0.0.1']);
  });

  test.each(['web.a.', 'web.b.', 'web.'])(
    'has no answer if %s has none, and the others do not exist',
    async (name) => {
      await expect(find('web', { [`4 ${name}`]: FAILS })).rejects.toThrow(FAILS);
    },
  );
});

describe('an answer for only one family', () => {
  const onlyV4: Zone = { '4 web.': ['10.0.0.1'], '6 web.': FAILS };
  const onlyV6: Zone = { '4 web.': FAILS, '6 web.': ['fd00::1'] };

  test('is enough for a lookup of that family, but not for one of the other', async () => {
    expect(await find('web.', onlyV4, { family: 4 })).toEqual(['10.0.0.1']);
    expect(await find('web.', onlyV6, { family: 6 })).toEqual(['fd00::1']);
    await expect(find('web.', onlyV4, { family: 6 })).rejects.toThrow(FAILS);
    await expect(find('web.', onlyV6, { family: 4 })).rejects.toThrow(FAILS);
  });

  test('is enough for all addresses if it has IPv4 addresses, and the name has had no others', async () => {
    expect(await find('web.', onlyV4)).toEqual(['10.0.0.1']);
    expect(await find('web.', onlyV4, { last: ['10.0.0.2'] })).toEqual(['10.0.0.1']);
    await expect(find('web.', onlyV4, { last: ['10.0.0.1', 'fd00::1'] })).rejects.toThrow(FAILS);
    await expect(find('web.', { '6 web.': FAILS })).rejects.toThrow(FAILS);
    await expect(find('web.', onlyV6)).rejects.toThrow(FAILS);
  });
});
