import { expect, test } from 'vitest';
import { srvEndpoints } from '../../../src/cli/srv-discovery.ts';
import type { Dns } from '../../../src/lib/io/dns.ts';

const RECORDS: Readonly<Record<string, string>> = {
  '_etcd-client-ssl._tcp.example.com': 'a',
  '_etcd-client._tcp.example.com': 'b',
  '_etcd-client-ssl-blue._tcp.example.com': 'c',
};
const dns: Dns = {
  srv: async (record) => {
    if (record.endsWith('.broken')) throw new Error('queryA ETIMEOUT');
    const host = RECORDS[record];
    return host === undefined ? [] : [{ host, port: 2379 }];
  },
  addresses: async () => [],
};
const find = (domain: string, insecure = true, name = '') =>
  srvEndpoints({ 'discovery-srv': domain, 'discovery-srv-name': name, 'insecure-discovery': insecure }, dns);

test('endpoints come from the SRV records, those with TLS first', async () => {
  expect(await find('example.com.')).toEqual(['https://a:2379', 'http://b:2379']);
  expect(await find('example.com', false)).toEqual(['https://a:2379']);
  expect(await find('example.com', true, 'blue')).toEqual(['https://c:2379']);
});

test('missing records are named, and so is a resolver that fails', async () => {
  await expect(find('x.org', false)).rejects.toThrow(
    '--discovery-srv x.org: there is no SRV record _etcd-client-ssl._tcp.x.org',
  );
  await expect(find('x.broken')).rejects.toMatchObject({
    code: 'unavailable',
    message:
      "--discovery-srv: error querying DNS for _etcd-client-ssl._tcp.x.broken: queryA ETIMEOUT; check this host's resolver",
  });
});
