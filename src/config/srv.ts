import { type SrvSpec, srvNodes } from '../backends/index.ts';
import type { Dns } from '../lib/io/index.ts';
import type { DaemonFlags } from './flags.ts';
import type { Layer } from './layers.ts';

/** Undefined if the layer has neither --srv-record nor --srv-domain. */
export function srvOf(layer: Layer): SrvSpec | undefined {
  const { backend, scheme, 'srv-record': record, 'srv-domain': domain } = layer;
  if (record === '' && domain === '') return undefined;
  return {
    record: record || `_${backend}._tcp.${domain.replace(/\.$/, '')}.`,
    prefix: ['etcd', 'etcdv3', 'vault'].includes(backend) ? `${scheme}://` : '',
  };
}

/**
 * Returns the flags with the present nodes of the SRV record in the layer that has one.
 * @throws `source`, naming the record.
 */
export async function withSrvNodes(
  flags: DaemonFlags,
  log: { info(fields: object, message: string): void },
  dns?: Dns,
): Promise<DaemonFlags> {
  const layer = flags.layers.find((one) => srvOf(one) !== undefined);
  const srv = layer && srvOf(layer);
  if (srv === undefined) return flags;
  log.info({}, `SRV record set to ${srv.record}`);
  const node = await srvNodes(srv, dns);
  return { ...flags, layers: flags.layers.map((one) => (one === layer ? { ...one, node } : one)) };
}
