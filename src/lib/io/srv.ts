import { formatServerAddress } from '../address.ts';
import { ConfetdError, messageOf } from '../errors.ts';
import type { Dns } from './dns.ts';

/** One of the SRV records in which etcd looks for a cluster, and the scheme of its targets. */
export interface EtcdSrvRecord {
  readonly scheme: 'https' | 'http';
  readonly record: string;
}

/** The usable targets of an SRV record as `host:port`. Rejects if the lookup fails. */
export async function srvAddresses(dns: Dns, record: string): Promise<readonly string[]> {
  const addresses = (await dns.srv(record)).map(formatServerAddress);
  // The target `.` means that there is no such service.
  return addresses.filter((address) => /^[\w.:[\]-]+$/.test(address) && URL.canParse(`http://${address}`));
}

/** `_etcd-SERVICE-ssl[-SUFFIX]._tcp.DOMAIN`, and the same without `-ssl`. */
export function etcdSrvRecords(
  service: 'client' | 'server',
  domain: string,
  suffix: string,
): readonly EtcdSrvRecord[] {
  const ending = `${suffix && `-${suffix}`}._tcp.${domain.replace(/\.$/, '')}`;
  return [
    { scheme: 'https', record: `_etcd-${service}-ssl${ending}` },
    { scheme: 'http', record: `_etcd-${service}${ending}` },
  ];
}

/**
 * The URLs in the records of --discovery-srv.
 * @throws `unavailable` if any lookup fails: with only one of the records, members could disagree about their cluster.
 */
export async function etcdSrvUrls(dns: Dns, records: readonly EtcdSrvRecord[]): Promise<readonly string[]> {
  const urls: string[] = [];
  for (const { scheme, record } of records) {
    const addresses = await srvAddresses(dns, record).catch((cause: unknown) => {
      const message = `--discovery-srv: error querying DNS for ${record}: ${messageOf(cause)}; check this host's resolver`;
      throw new ConfetdError('unavailable', message, { cause });
    });
    urls.push(...addresses.map((address) => `${scheme}://${address}`));
  }
  return urls;
}
