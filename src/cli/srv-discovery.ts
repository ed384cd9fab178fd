import { describeOrigin, type FlagOrigin, overriddenWarning } from '../lib/flags/index.js';
import { ConfetdError, messageOf } from '../lib/index.js';
import type { Dns, SrvTarget } from '../lib/io/index.js';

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
  const suffix = `${name === '' ? '' : `-${name}`}._tcp.${domain.replace(/\.$/, '')}`;
  const records = [
    ['https', `_etcd-client-ssl${suffix}`],
    ...(flags['insecure-discovery'] ? [['http', `_etcd-client${suffix}`] as const] : []),
  ] as const;
  const endpoints: string[] = [];
  for (const [scheme, record] of records) {
    const targets = await resolveSrv(dns, record);
    endpoints.push(...targets.map(({ host, port }) => `${scheme}://${host}:${port}`));
  }
  if (endpoints.length > 0) return endpoints;
  const missing = records.map(([, record]) => record).join(' or ');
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

async function resolveSrv(dns: Dns, record: string): Promise<readonly SrvTarget[]> {
  try {
    return await dns.srv(record);
  } catch (error) {
    throw new ConfetdError('unavailable', `--discovery-srv: can't look up ${record}: ${messageOf(error)}`, {
      cause: error,
    });
  }
}
