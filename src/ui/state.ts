import { computed, signal } from '@preact/signals';
import { parseHosts, parseRollouts } from '../fleet/index.js';
import { hostTime } from './api/gateway.js';
import type { Change, LocalStatus } from './api/messages.js';
import type { Session } from './api/session.js';
import { type HostView, localView, viewOf } from './model/host.js';
import { headingOf, problemsOf } from './model/problems.js';

export interface Cluster {
  /** The member that serves the page. */
  readonly name: string;
  readonly leader: string;
  readonly members: readonly string[];
  readonly revision: number;
}

export interface Connection {
  readonly state: 'connecting' | 'live' | 'lost';
  /** When it was lost; the time of the browser. */
  readonly since: number;
  readonly retryAt: number;
}

export const connection = signal<Connection>({ state: 'connecting', since: 0, retryAt: 0 });
export const session = signal<Session | undefined>(undefined);
export const cluster = signal<Cluster | undefined>(undefined);
/** Undefined if this daemon renders nothing, or if the user may not know. */
export const local = signal<LocalStatus | undefined>(undefined);
/** The values below the reserved directory, by their keys. */
export const reports = signal<ReadonlyMap<string, string>>(new Map());
/** The newest changes of keys; undefined until they are loaded. */
export const changes = signal<readonly Change[] | undefined>(undefined);
/** The time by the clock of the serving host. Texts that depend on it follow every few seconds. */
export const now = signal(hostTime());

const reported = computed(() => parseHosts(reports.value).map(viewOf));
export const hosts = computed((): readonly HostView[] => {
  if (reported.value.length > 0) return reported.value;
  const { value: status } = local;
  return status === undefined ? [] : [localView(cluster.value?.name ?? '', status)];
});
/** Whether one of `hosts` is the serving host. The page can call only that one; of the others, it has the reports. */
export function isServingHost(name: string): boolean {
  return reported.value.length === 0 || (name !== '' && name === local.value?.reportedAs);
}
export const rollouts = computed(() => parseRollouts(reports.value));
export const problems = computed(() => problemsOf(hosts.value));
const isRolling = computed(() => rollouts.value.some(({ holders }) => holders.length > 0));
export const heading = computed(() => headingOf(hosts.value, problems.value, isRolling.value));
