import { promises as dns, type SrvRecord } from 'node:dns';
import { ConfetdError, messageOf } from '../lib/index.js';
import type { DaemonFlags } from './flags.js';

export type LookupSrv = (record: string) => Promise<readonly SrvRecord[]>;

/**
 * Returns the flags with the nodes of the SRV record in the layer that has --srv-record or --srv-domain, preferred nodes
 * first (RFC 2782: lower priority, then higher weight).
 * @throws `source`, naming the record.
 */
export async function withSrvNodes(
  flags: DaemonFlags,
  log: { info(fields: object, message: string): void },
  lookup: LookupSrv = (record) => dns.resolveSrv(record),
): Promise<DaemonFlags> {
  const layer = flags.layers.find((one) => one['srv-record'] !== '' || one['srv-domain'] !== '');
  if (layer === undefined) return flags;
  const record = layer['srv-record'] || `_${layer.backend}._tcp.${layer['srv-domain'].replace(/\.$/, '')}.`;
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
  const scheme = ['etcd', 'etcdv3', 'vault'].includes(layer.backend) ? `${layer.scheme}://` : '';
  const node = sorted.map(({ name, port }) => `${scheme}${urlHost(name)}:${port}`);
  return { ...flags, layers: flags.layers.map((one) => (one === layer ? { ...one, node } : one)) };
}

function urlHost(name: string): string {
  const host = name.replace(/\.$/, '');
  return host.includes(':') ? `[${host}]` : host;
}
