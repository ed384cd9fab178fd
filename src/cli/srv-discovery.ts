import { describeOrigin, type FlagOrigin, overriddenWarning } from '../lib/flags/index.ts';
import { ConfetdError } from '../lib/index.ts';
import { type Dns, etcdSrvRecords, etcdSrvUrls } from '../lib/io/index.ts';

export interface SrvFlags {
  readonly 'discovery-srv': string;
  readonly 'discovery-srv-name'?: string;
  readonly 'insecure-discovery': boolean;
}

/**
 * Discovers the endpoints in the SRV records `_etcd-client-ssl._tcp.DOMAIN` (https) and, with --insecure-discovery,
 * `_etcd-client._tcp.DOMAIN` (http).
 * @throws `usage` if there are no records; `unavailable` if a DNS lookup fails.
 */
export async function srvEndpoints(flags: SrvFlags, dns: Dns): Promise<readonly string[]> {
  const { 'discovery-srv': domain, 'discovery-srv-name': name = '' } = flags;
  const records = etcdSrvRecords('client', domain, name).filter(
    ({ scheme }) => scheme === 'https' || flags['insecure-discovery'],
  );
  const endpoints = await etcdSrvUrls(dns, records);
  if (endpoints.length > 0) return endpoints;
  const missing = records.map(({ record }) => record).join(' or ');
  throw new ConfetdError('usage', `--discovery-srv ${domain}: there is no SRV record ${missing}`);
}

/** Returns a warning if the SRV records replace endpoints that the user has set. */
export function srvConflicts({
  values,
  origins,
}: {
  readonly values: SrvFlags;
  readonly origins: Readonly<Record<'endpoints' | 'discovery-srv', FlagOrigin>>;
}): readonly string[] {
  if (values['discovery-srv'] === '' || origins.endpoints === 'default') return [];
  const winner = describeOrigin('discovery-srv', origins['discovery-srv']);
  return [overriddenWarning(describeOrigin('endpoints', origins.endpoints), winner)];
}
