import { coalesced, groupBy } from '../../lib/index.js';
import { unlessAborted, withDeadline, withTimeout } from '../../lib/io/index.js';
import type { ManagedFile } from '../desired/index.js';
import type { ReloadGroup } from '../reconcile/index.js';
import { currentRange, type DaemonParts } from './parts.js';

/** A service that doesn't answer must not delay the status. Its answer counts once it arrives. */
const HEALTH_TIMEOUT_MS = 1_000;

/** Finds out what has happened to services between reconciles: whether they run, and whether they use their files. */
export class ServiceChecks {
  readonly #parts: DaemonParts;
  readonly #onInEffect: (file: ManagedFile) => void;
  readonly #checkService = coalesced(async (group: ReloadGroup) => {
    if (this.#parts.stopping.aborted) return;
    await group.look();
    this.#parts.reporter.onLooked(group);
  });
  /** The rechecks read files. They are separate from {@link #checkService}, so that a hung mount can't delay a health check. */
  readonly #recheckInclusion = coalesced(async (group: ReloadGroup) => {
    if (!this.#parts.stopping.aborted) await group.recheckInclusion();
  });
  readonly #recheckWarnings = coalesced((group: ReloadGroup) => group.recheckWarnings());
  readonly #recheckNotInEffect = coalesced(async (group: ReloadGroup) => {
    if (this.#parts.stopping.aborted) return;
    for (const file of await group.recheckNotInEffect()) {
      this.#parts.reporter.onInEffect(file);
      this.#onInEffect(file);
    }
  });

  /** `onInEffect` gets each file that is found to have taken effect, as after a restart of its service. */
  constructor(parts: DaemonParts, onInEffect: (file: ManagedFile) => void) {
    this.#parts = parts;
    this.#onInEffect = onInEffect;
  }

  /** Asks all services whether they run, so that later responses report their current health. */
  async checkHealth(): Promise<void> {
    await this.#check(this.#parts.controller.serviceGroups, (group) => this.#recheckInclusion(group));
  }

  /** Like {@link checkHealth}, but leaves it to the next poll to find out which files the services include. */
  async checkProcesses(): Promise<void> {
    await this.#check(this.#parts.controller.serviceGroups, async () => {});
  }

  /** Like {@link checkHealth}, but only for some files. Returns whether their services have answered by `deadlineMs`. */
  checkServicesOf(files: readonly ManagedFile[], deadlineMs: number): Promise<boolean> {
    const byGroup = this.#byService(files);
    return this.#check(
      byGroup.keys(),
      (group) => group.recheckInclusion(byGroup.get(group) ?? []),
      deadlineMs,
    );
  }

  /** See `ReloadGroup.refreshInclusion`. */
  async refreshInclusion(files: readonly ManagedFile[]): Promise<void> {
    const refresh = async ([group, members]: [ReloadGroup, readonly ManagedFile[]]): Promise<void> => {
      await group.refreshInclusion(members);
      this.#startIfDue(group);
    };
    await Promise.all([...this.#byService(files)].map(refresh));
  }

  /** For a caller who has waited since `sinceMs`: see `ReloadGroup.recheckService`. */
  async recheckServicesOf(files: readonly ManagedFile[], sinceMs: number, revision: number): Promise<void> {
    const { controller, mirror } = this.#parts;
    const recheck = async ([group, members]: [ReloadGroup, readonly ManagedFile[]]): Promise<void> => {
      const released = await group.recheckService(members, sinceMs);
      const range = { ...currentRange(mirror), from: Math.min(revision, mirror.revision) };
      controller.markDirty(released, { trigger: 'retry', request: 'retry', range });
    };
    await Promise.all([...this.#byService(files)].map(recheck));
  }

  /** Repeats the failed checks and probes of the services for which it is time. */
  async pollRechecks(): Promise<void> {
    const { controller } = this.#parts;
    const poll = async (group: ReloadGroup): Promise<void> =>
      controller.markDirty(await group.pollService(), { trigger: 'retry', request: 'retry' });
    await Promise.all([...controller.serviceGroups].map(poll));
  }

  #byService(files: readonly ManagedFile[]): ReadonlyMap<ReloadGroup, readonly ManagedFile[]> {
    const { controller, policy } = this.#parts;
    const byGroup = groupBy(
      policy.runsCommands ? files : [],
      (file) => file.resource.service && controller.groupOf(file),
    );
    return new Map(
      [...byGroup].flatMap(([group, members]) => (group === undefined ? [] : [[group, members]])),
    );
  }

  /** A look may have shown that a reload is due. */
  #startIfDue(group: ReloadGroup): void {
    if (group.hasWork) this.#parts.controller.wake(group.key);
  }

  /** Waits briefly for all checks, and until `deadlineMs` for the services' health. Returns whether that is known. */
  async #check(
    groups: Iterable<ReloadGroup>,
    recheckInclusion: (group: ReloadGroup) => Promise<void>,
    deadlineMs = 0,
  ): Promise<boolean> {
    const { clock, policy, stopping } = this.#parts;
    if (!policy.runsCommands) return true;
    const unanswered = new Map([...groups].map((group) => [group, this.#checkService(group)]));
    const checks = [...unanswered].map(async ([group, answer]) => {
      await answer;
      unanswered.delete(group);
      await recheckInclusion(group);
      this.#startIfDue(group);
      await this.#recheckNotInEffect(group);
      await this.#recheckWarnings(group);
    });
    await withTimeout(clock, HEALTH_TIMEOUT_MS, Promise.all(checks));
    const remainingMs = deadlineMs - clock.monotonicMs();
    if (unanswered.size > 0 && remainingMs > 0)
      await withDeadline(clock, remainingMs, stopping, (signal) =>
        unlessAborted(Promise.all(unanswered.values()), signal),
      );
    return unanswered.size === 0;
  }
}
