import { type Config, type DaemonFlags, type MemberConfig, memberConfig } from '../../config/index.ts';
import { ConfetdError } from '../../lib/index.ts';
import type { Dns, SendHttp } from '../../lib/io/index.ts';
import {
  type DiscoveryDeps,
  type DiscoveryResult,
  discover,
  discoverSrv,
  formatRegistration,
  memberAddCommand,
} from '../../store/cluster/index.ts';
import { peerListenerRequiredError } from '../../store/index.ts';

export interface DiscoveryNetwork extends Omit<DiscoveryDeps, 'send'> {
  readonly dns: Dns;
  /** Returns an HTTP client, which uses `proxy` if that is set. */
  http(proxy: URL | undefined): SendHttp;
}

type FullCluster = Extract<DiscoveryResult, { kind: 'full' }>;

/**
 * Completes the configuration of a new member with the initial members that --discovery or --discovery-srv finds. Returns
 * `member` unchanged if neither flag is set, or if the member already has data.
 * @throws `usage` for conflicting flags, and the errors of {@link discover} and {@link discoverSrv}.
 */
export async function discoverMember(
  config: Config,
  member: MemberConfig,
  network: DiscoveryNetwork,
  signal: AbortSignal,
): Promise<
  { readonly kind: 'member'; readonly member: MemberConfig; readonly flags: DaemonFlags } | FullCluster
> {
  const { flags } = config;
  const { discovery: url, 'discovery-srv': domain, name, 'initial-advertise-peer-urls': peerUrls } = flags;
  if (!member.isNew || (url === '' && domain === '')) return { kind: 'member', member, flags };
  rejectConflictingBootstrapFlags(flags);
  // Checked now, because a registration with the discovery service uses up one of the cluster's places.
  if (flags['listen-peer-urls'].length === 0) throw peerListenerRequiredError(peerUrls);
  const withFlags = (found: Partial<DaemonFlags>) => {
    const completed = { ...flags, ...found };
    return {
      kind: 'member',
      member: memberConfig({ ...config, flags: completed }),
      flags: completed,
    } as const;
  };
  if (domain !== '') {
    const suffix = flags['discovery-srv-name'];
    const { initialCluster, ownUrl } = await discoverSrv({ domain, suffix, name, peerUrls }, network.dns);
    network.log.info({}, `--discovery-srv ${domain}: the initial members are ${initialCluster}`);
    return withFlags({ 'initial-cluster': initialCluster, 'initial-advertise-peer-urls': [ownUrl] });
  }
  const send = network.http(parseDiscoveryProxy(flags['discovery-proxy']));
  const found = await discover({ url, name, peerUrls }, { ...network, send }, signal);
  if (found.kind === 'full') return found;
  return withFlags({ 'initial-cluster': found.initialCluster, 'initial-cluster-token': url });
}

/** The error for a member that registers after the cluster has reached its size. */
export function clusterFullError({ members }: FullCluster, flags: DaemonFlags): ConfetdError {
  const { name, 'initial-advertise-peer-urls': peerUrls } = flags;
  const listed = members.map(formatRegistration).join(', ');
  const remedy = `to add this member, run at one of them: ${memberAddCommand(name, peerUrls)}`;
  return new ConfetdError('usage', `discovery: cluster is full: its members are ${listed}; ${remedy}`);
}

/** @throws `usage` if more than one flag names the initial members. */
export function rejectConflictingBootstrapFlags(flags: DaemonFlags): void {
  const given = (['initial-cluster', 'discovery', 'discovery-srv'] as const).filter(
    (flag) => flags[flag] !== '',
  );
  if (given.length > 1) {
    const names = given.map((flag) => `--${flag}`).join(' and ');
    throw new ConfetdError('usage', `multiple discovery or bootstrap flags are set: ${names}: use only one`);
  }
}

/** Parses --discovery-proxy. As in etcd, it may be given without a scheme. */
export function parseDiscoveryProxy(text: string): URL | undefined {
  if (text === '') return undefined;
  const url = /^https?:\/\//.test(text) ? text : `http://${text}`;
  if (URL.canParse(url)) return new URL(url);
  throw new ConfetdError(
    'usage',
    `--discovery-proxy ${text}: expected the URL of an HTTP proxy, such as http://10.0.0.9:3128`,
  );
}
