import { promises as dns } from 'node:dns';
import { systemCode } from '../errors.ts';
import type { Dns } from '../io/dns.ts';

export const nodeDns: Dns = {
  async srv(record) {
    try {
      const found = await dns.resolveSrv(record);
      // RFC 2782: lower priority first, then higher weight.
      found.sort((a, b) => a.priority - b.priority || b.weight - a.weight);
      return found.map(({ name, port }) => ({ host: name.replace(/\.$/, ''), port }));
    } catch (error) {
      if (['ENOTFOUND', 'ENODATA'].includes(systemCode(error) ?? '')) return [];
      throw error;
    }
  },
  // The system's resolver, which also reads /etc/hosts.
  async addresses(host) {
    const found = await dns.lookup(host, { all: true }).catch(() => []);
    return found.map(({ address }) => address);
  },
};
