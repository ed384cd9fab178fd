import { promises as dns, type SrvRecord } from 'node:dns';
import { ConfetdError, messageOf } from '../../lib/index.js';
import type { DaemonFlags } from './flags.js';

export type LookupSrv = (record: string) => Promise<readonly SrvRecord[]>;

/**
 * Returns the flags with the nodes of the SRV record if --srv-record or --srv-domain is set, preferred nodes first (RFC
 * 2782: lower priority, then higher weight).
 * @throws `source`, naming the record.
 */
export async function withSrvNodes(
  flags: DaemonFlags,
  log: { info(fields: object, message: string): void },
  lookup: LookupSrv = (record) => dns.resolveSrv(record),
): Promise<DaemonFlags> {
  const record = srvRecordName(flags);
  if (record === undefined) return flags;
  log.info({}, `SRV record set to ${record}`);
  let records: readonly SrvRecord[];
  try {
    records = await lookup(record);
  } catch (error) {
    throw new ConfetdError('source', `Cannot get nodes from SRV records: ${record}: ${messageOf(error)}`);
  }
  if (records.length === 0) {
    throw new ConfetdError('source', `Cannot get nodes from SRV records: ${record} names none`);
  }
  const sorted = [...records].sort((a, b) => a.priority - b.priority || b.weight - a.weight);
  const scheme = ['etcd', 'etcdv3', 'vault'].includes(flags.backend) ? `${flags.scheme}://` : '';
  const node = sorted.map(({ name, port }) => `${scheme}${urlHost(name)}:${port}`);
  return { ...flags, node };
}

function srvRecordName(flags: DaemonFlags): string | undefined {
  const { backend } = flags;
  if (['embedded', 'env', 'file'].includes(backend)) return undefined;
  if (flags['srv-record'] !== '') return flags['srv-record'];
  const domain = flags['srv-domain'].replace(/\.$/, '');
  return domain === '' ? undefined : `_${backend}._tcp.${domain}.`;
}

function urlHost(name: string): string {
  const host = name.replace(/\.$/, '');
  return host.includes(':') ? `[${host}]` : host;
}
