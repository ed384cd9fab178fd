import { prefixEnd, toBytes } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import { RangeRequest } from '../../proto/generated/etcd_rpc.js';
import type { RenderStatusResponse } from '../../proto/generated/render.js';
import type { RenderEvent } from '../../render/index.js';
import { ALIVE_PREFIX } from '../keys.js';
import { withPrefix } from '../records/api.js';
import { type FollowDeps, follow } from '../records/follow.js';
import { FleetReporter } from '../reporter.js';
import type { FleetStore, LocalMember } from './store.js';

export interface FleetReportsOptions {
  /** See {@link fleetHostName}. */
  readonly name: string;
  readonly store: FleetStore;
  readonly member: LocalMember | undefined;
  readonly render: { status(): Promise<RenderStatusResponse> };
  readonly log: Log;
}

/**
 * Publishes the state of this host's files for `confetctl fleet`. The store is opened at the renderer's first event.
 */
export class FleetReports {
  readonly #options: FleetReportsOptions;
  #hasOpened = false;
  #reporter: FleetReporter | undefined;
  #revision = 0;
  #isClosed = false;
  /** Set while this host is the only one. */
  #stopAwaitingOthers: (() => void) | undefined;

  constructor(options: FleetReportsOptions) {
    this.#options = options;
  }

  /** The name under which this host reports. */
  get name(): string {
    return this.#reporter?.name ?? this.#options.name;
  }

  /** See {@link FleetReporter.reportedAs}. */
  get reportedAs(): string {
    return this.#reporter?.reportedAs ?? '';
  }

  onEvent(event: RenderEvent): void {
    if (event.type === 'processed' || event.type === 'ready') this.#revision = event.revision;
    if (!this.#hasOpened) void this.#open();
    if (event.type === 'pending') this.#reporter?.expectChange();
    else this.#reporter?.changed(this.#revision);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopAwaitingOthers?.();
    await this.#reporter?.close();
  }

  async #open(): Promise<void> {
    this.#hasOpened = true;
    const { store, name, member, render, log } = this.#options;
    const deps = await store.open();
    if (deps === undefined || this.#isClosed) return;
    if (member !== undefined) this.#awaitOthers(member, deps);
    this.#reporter = new FleetReporter(name, {
      ...deps,
      status: () => render.status(),
      isAlone: () => this.#isStillAlone(),
      log,
    });
    this.#reporter.changed(this.#revision);
  }

  /** Has the reporter check again when a member may have been added, or another host has begun to report. */
  #awaitOthers(member: LocalMember, deps: FollowDeps): void {
    const changed = (): void => this.#reporter?.changed();
    const stop = new AbortController();
    void follow(withPrefix(ALIVE_PREFIX), { update: changed }, deps, stop.signal);
    const unsubscribe = member.onClusterChange(changed);
    this.#stopAwaitingOthers = () => {
      this.#stopAwaitingOthers = undefined;
      stop.abort();
      unsubscribe();
    };
  }

  /** A host that has begun to report continues, even if the others leave. */
  async #isStillAlone(): Promise<boolean> {
    const { member } = this.#options;
    if (member === undefined || this.#stopAwaitingOthers === undefined) return false;
    if (await isAlone(member)) return true;
    this.#stopAwaitingOthers?.();
    return false;
  }
}

/** Whether this is the only member of its cluster, and no other host reports to it. */
async function isAlone(member: LocalMember): Promise<boolean> {
  if ((await member.clusterSize()) > 1) return false;
  const request = {
    key: toBytes(ALIVE_PREFIX),
    rangeEnd: toBytes(prefixEnd(ALIVE_PREFIX)),
    serializable: true,
    countOnly: true,
  };
  return (await member.range(RangeRequest.fromPartial(request))).count === 0;
}
