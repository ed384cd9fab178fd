import { expect, test } from 'vitest';
import type { Dns, SrvTarget } from '../../../../../src/lib/io/dns.ts';
import { discoverSrv } from '../../../../../src/store/cluster/discovery/srv.ts';

const HTTP = '_etcd-server._tcp.example.com';
const HTTPS = '_etcd-server-ssl._tcp.example.com';

const hosts = (...names: readonly string[]): readonly SrvTarget[] =>
  names.map((name) => ({ host: `${name}.example.com`, port: 2380 }));

function dns(
  records: Readonly<Record<string, readonly SrvTarget[]>>,
  addresses: Record<string, string> = {},
): Dns {
  return {
    srv: async (record) => records[record] ?? [],
    addresses: async (host) =>
      host in addresses ? [addresses[host] as string] : /^[\d.]+$/.test(host) ? [host] : [],
  };
}

const options = { domain: 'example.com', suffix: '', name: 'a', peerUrls: ['http://a.example.com:2380'] };

test('the members are the targets of the record', async () => {
  expect(await discoverSrv(options, dns({ [HTTP]: hosts('b', 'a', 'c') }))).toEqual({
    initialCluster:
      'a=http://a.example.com:2380,b.example.com:2380=http://b.example.com:2380,c.example.com:2380=http://c.example.com:2380',
    ownUrl: 'http://a.example.com:2380',
  });
});

test('a member with an IP address finds itself by address, and takes the URL that the others see', async () => {
  const found = dns(
    { [HTTP]: hosts('a', 'b') },
    { 'a.example.com': '10.0.0.1', 'b.example.com': '10.0.0.2' },
  );
  const { initialCluster, ownUrl } = await discoverSrv(
    { ...options, name: 'x', peerUrls: ['http://10.0.0.2:2380'] },
    found,
  );
  expect(ownUrl).toBe('http://b.example.com:2380');
  expect(initialCluster).toContain('x=http://b.example.com:2380,a.example.com:2380=');
});

test('https members are in the ssl record; a suffix is added to the service; a member in both records counts once', async () => {
  const { initialCluster } = await discoverSrv(
    { ...options, suffix: 'k8s', peerUrls: ['https://a.example.com:2380'] },
    dns({
      '_etcd-server-ssl-k8s._tcp.example.com': hosts('a', 'b'),
      '_etcd-server-k8s._tcp.example.com': hosts('a', 'b'),
    }),
  );
  expect(initialCluster).toBe('a=https://a.example.com:2380,b.example.com:2380=https://b.example.com:2380');
});

test('errors show the DNS records and say what to do', async () => {
  await expect(discoverSrv(options, dns({}))).rejects.toThrow(`${HTTPS} and ${HTTP} don't exist: create one`);
  await expect(discoverSrv(options, dns({ [HTTP]: hosts('b', 'c') }))).rejects.toThrow(
    'cannot find local etcd member "a" in SRV records: they list http://b.example.com:2380, http://c.example.com:2380, but this member is http://a.example.com:2380',
  );
  const broken: Dns = {
    ...dns({ [HTTP]: hosts('a') }),
    srv: () => Promise.reject(new Error('queryA ETIMEOUT')),
  };
  await expect(discoverSrv(options, broken)).rejects.toThrow(
    `error querying DNS for ${HTTPS}: queryA ETIMEOUT`,
  );
});
