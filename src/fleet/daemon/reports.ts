import type { Log } from '../../lib/io/index.ts';
import { RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import type { BriefStatus } from '../../proto/index.ts';
import { withPrefix } from '../api.ts';
import { HostReporter, type HostReporterDeps, type HostReporterOptions } from '../hosts/reporter.ts';
import { ALIVE_PREFIX, HOSTS_PREFIX, MEMBERS_PREFIX } from '../keys.ts';
import { type FollowDeps, type FollowListener, follow } from '../records/follow.ts';
import type { FleetStore, LocalMember } from './store.ts';

export interface FleetReportsOptions
  extends Omit<HostReporterOptions, 'memberId'>,
    Pick<HostReporterDeps, 'ownProblems' | 'servedSubtrees'> {
  readonly store: FleetStore;
  readonly member: LocalMember | undefined;
  readonly render: { briefStatus(files: 'reported'): Promise<BriefStatus> };
  readonly log: Log;
}

/**
 * Publishes the state of this host's files for `confetctl status`. The store is opened at the renderer's first event. A
 * single member writes nothing until there is another host.
 */
export class FleetReports {
  readonly #options: FleetReportsOptions;
  readonly #closed = new AbortController();
  #hasOpened = false;
  #reporter: HostReporter | undefined;

  constructor(options: FleetReportsOptions) {
    this.#options = options;
  }

  /** The name under which this host reports. */
  get name(): string {
    return this.#reporter?.name ?? this.#options.name;
  }

  /** See {@link HostReporter.claimId}; '' while this host doesn't report. */
  get claimId(): string {
    return this.#reporter?.claimId ?? '';
  }

  get reportedAs(): string {
    return this.#reporter?.reportedAs ?? '';
  }

  /** The name of a single member for as long as it doesn't report, because there is no other host; otherwise ''. */
  get soleName(): string {
    return this.#options.member !== undefined && this.#reporter === undefined ? this.#options.name : '';
  }

  /** For the renderer's status. */
  get warnings(): readonly string[] {
    const warning = this.#reporter?.warning;
    return warning === undefined ? [] : [warning];
  }

  /** Called for each event of the renderer, and when its thread has exited. */
  changed(): void {
    if (!this.#hasOpened) void this.#open();
    this.#reporter?.changed();
  }

  async flush(hasProblems: boolean): Promise<void> {
    await this.#reporter?.flush(hasProblems);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#reporter?.close();
  }

  async leave(whyServicesMayRun: () => Promise<string | undefined>): Promise<void> {
    await this.#reporter?.leave(whyServicesMayRun);
  }

  async #open(): Promise<void> {
    this.#hasOpened = true;
    const { store, member, render, ownProblems, servedSubtrees, log } = this.#options;
    const { signal } = this.#closed;
    const deps = await store.open();
    if (deps === undefined) return;
    if (member !== undefined) await awaitOtherHosts(member, deps, signal);
    const memberId = (await member?.memberList().catch(() => undefined))?.header?.memberId;
    if (signal.aborted) return;
    this.#reporter = new HostReporter(
      { ...this.#options, memberId },
      { ...deps, status: () => render.briefStatus('reported'), ownProblems, servedSubtrees, log },
    );
  }
}

/** Resolves when the cluster has another member, when it lists a host, or when the signal aborts. */
async function awaitOtherHosts(member: LocalMember, deps: FollowDeps, signal: AbortSignal): Promise<void> {
  const found = new AbortController();
  // A member that is shutting down rejects these calls.
  const endIfAbove = (limit: number, count: Promise<number>): void =>
    void count.then(
      (value) => value > limit && found.abort(),
      () => undefined,
    );
  const countMembers = async () => (await member.memberList()).members.length;
  const unsubscribe = member.onClusterChange(() => endIfAbove(1, countMembers()));
  endIfAbove(1, countMembers());
  // A member that has reported before must not stay in the list as stopped or offline.
  for (const prefix of [HOSTS_PREFIX, MEMBERS_PREFIX]) {
    const records = RangeRequest.fromPartial({ ...withPrefix(prefix), countOnly: true, serializable: true });
    endIfAbove(
      0,
      member.range(records).then(({ count }) => count),
    );
  }
  const update: FollowListener['update'] = ({ size }) => size > 0 && found.abort();
  await follow(withPrefix(ALIVE_PREFIX), { update }, deps, AbortSignal.any([signal, found.signal]));
  unsubscribe();
}
