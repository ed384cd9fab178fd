import { computed, signal } from '@preact/signals';
import { describeDownMembers, joinHosts, withPresence } from '../fleet/index.ts';
import type { Problem, RenderStatusResponse } from '../proto/generated/render.ts';
import { type ClusterView, describeLostMajority, downMembers } from '../proto/index.ts';
import { serverTime } from './api/gateway.ts';
import type { HistoryChange } from './api/history.ts';
import type { Session } from './api/session.ts';
import { type Fleet, NO_FLEET } from './fleet-records.ts';
import { headline } from './model/headline.ts';
import { toHostView } from './model/host.ts';
import { findingsOf } from './model/problems.ts';
import { capitalize } from './model/text.ts';

export interface MemberSummary {
  /** In hexadecimal, as confetctl prints it. */
  readonly id: string;
  /** '' until the member has been started. */
  readonly name: string;
  /** What the member is while it runs. */
  readonly role: 'leader' | 'follower' | 'learner';
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
}

export interface Cluster {
  /** The member that serves the page. */
  readonly name: string;
  readonly leader: string;
  readonly members: readonly MemberSummary[];
  readonly revision: number;
}

export interface ConnectionStatus {
  readonly state: 'connecting' | 'live' | 'lost';
  /** When the connection was lost, and when it is retried, in Unix milliseconds by the browser's clock. */
  readonly since: number;
  readonly retryAt: number;
  /** Set if the serving host answers although the store doesn't, as a store proxy does without its members. */
  readonly isStoreDown?: boolean;
}

export const connection = signal<ConnectionStatus>({ state: 'connecting', since: 0, retryAt: 0 });
export const session = signal<Session | undefined>(undefined);
/** Whether authentication is on, and nobody is signed in. */
export const needsSignIn = computed(
  () => session.value?.isAuthEnabled === true && session.value.user === undefined,
);
/** Which members the serving one reaches; undefined for a single member, and for etcd. */
export const clusterView = signal<ClusterView | undefined>(undefined);
export const cluster = signal<Cluster | undefined>(undefined);
/** The status of the serving host's renderer; undefined if it has none, or if the user isn't signed in. */
export const localStatus = signal<RenderStatusResponse | undefined>(undefined);
/** The entries of the member's list that the serving host's status lacks, as it does on a proxy or without a renderer. */
export const memberProblems = signal<Problem[]>([]);
/** Set while nobody is signed in, and nobody can, because the cluster has no leader. */
export const isSignInDown = signal(false);
/** The name of the host that serves the page. Without a renderer's status, only the name of its member is known. */
export const servingHost = computed(() => localStatus.value?.host ?? cluster.value?.name ?? '');
/** The records of the hosts and the rollouts. */
export const fleet = signal<Fleet>(NO_FLEET);
/** The newest changes of keys; undefined until they are loaded. */
export const changes = signal<readonly HistoryChange[] | undefined>(undefined);
/** How often the user has saved keys on this page. */
export const saves = signal(0);
/** The serving host's time. It is updated with each refresh, and relative times follow it. */
export const now = signal(serverTime());

/** Without a majority, no host can write its report, so the stored ones may be out of date. */
export const hasMajority = computed(
  () =>
    !connection.value.isStoreDown &&
    cluster.value?.leader !== '' &&
    !(clusterView.value && describeLostMajority(clusterView.value)),
);

/** The name of the serving host among the reports. A host that is cut off may no longer hold that name. */
const ownName = computed(
  () => localStatus.value?.reportedAs || (hasMajority.value ? '' : (localStatus.value?.host ?? '')),
);
const joined = computed(() => {
  const down = downMembers(clusterView.value);
  const { value: problems } = memberProblems;
  return joinHosts({
    reports: fleet.value.hosts.map((one) => ({ ...one, host: withPresence(one.host, down) })),
    areOutdated: !hasMajority.value,
    // The page shows a digest only to compare the hosts' reports.
    status: localStatus.value && { ...localStatus.value, configDigest: '' },
    ownName: ownName.value,
    members: problems.length === 0 ? undefined : [{ name: servingHost.value, problems }],
  });
});
export const hosts = computed(() => {
  const isAlone = !fleet.value.hosts.some(({ host }) => host.name === ownName.value);
  return joined.value.hosts.map((one) => {
    const visible = one.host.name === ownName.value ? localStatus.value : undefined;
    return toHostView(one, { hasMajority: hasMajority.value, isAlone, visible });
  });
});
/**
 * Whether a host is the one that serves the page. The page can call only that host; of the others it has only the
 * reports.
 */
export function isServingHost(name: string): boolean {
  return fleet.value.hosts.length === 0 || (name !== '' && name === ownName.value);
}
export const knownHosts = computed(() => {
  const all = hosts.value.map(({ host }) => host);
  return { hosts: all, version: all.find(({ name }) => isServingHost(name))?.summary?.version };
});
export const rolloutList = computed(() => (hasMajority.value ? fleet.value : NO_FLEET).rollouts);
/** The cards of all hosts. */
export const findings = computed(() => findingsOf(joined.value.problems, hosts.value));
const isRollingOut = computed(() =>
  rolloutList.value.rollouts.some(({ changing, waiting }) => changing.length + waiting.length > 0),
);
/** Says that the store has no majority, or which members are down; otherwise undefined. */
export const clusterHeadline = computed(() => {
  if (connection.value.isStoreDown) return 'No connection to the store';
  const { value: view } = clusterView;
  const text =
    view &&
    (describeLostMajority(view) ??
      describeDownMembers(
        view,
        fleet.value.hosts.map(({ host }) => host),
      ));
  if (text === undefined) return hasMajority.value ? undefined : 'The cluster has no leader';
  return capitalize(text);
});
export const heading = computed(
  () => clusterHeadline.value ?? headline(hosts.value, findings.value, isRollingOut.value),
);
