import { coalesced } from '../../lib/index.js';
import { unlessAborted, withDeadline, withTimeout } from '../../lib/io/index.js';
import type { ManagedFile } from '../desired/index.js';
import type { ReloadGroup } from '../reconcile/index.js';
import type { DaemonParts } from './parts.js';

/** A service that doesn't answer must not delay the status. Its answer counts once it arrives. */
const HEALTH_TIMEOUT_MS = 1_000;

/** Finds out what has happened to services between reconciles: whether they run, and whether they use their files. */
export class ServiceChecks {
  readonly #parts: DaemonParts;
  readonly #onInEffect: (file: ManagedFile) => void;
  readonly #checkService = coalesced(async (group: ReloadGroup) => {
    if (this.#parts.stopping.aborted) return;
    if (await group.checkHealth()) this.#parts.reporter.onHealthChanged(group);
  });
  /** The rechecks read files. They are separate from {@link #checkService}, so that a hung mount can't delay a health check. */
  readonly #recheckInclusion = coalesced(async (group: ReloadGroup) => {
    if (!this.#parts.stopping.aborted) await group.recheckInclusion();
  });
  readonly #refreshInclusion = coalesced(async (group: ReloadGroup) => {
    await group.refreshInclusion();
    if (group.hasWork) this.#parts.controller.wake(group.key);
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
    const byGroup = new Map<ReloadGroup, ManagedFile[]>();
    for (const file of files) {
      const group = file.resource.service && this.#parts.controller.groupOf(file);
      if (group === undefined) continue;
      const members = byGroup.get(group) ?? [];
      byGroup.set(group, members);
      members.push(file);
    }
    return this.#check(
      byGroup.keys(),
      (group) => group.recheckInclusion(byGroup.get(group) ?? []),
      deadlineMs,
    );
  }

  /** See `ReloadGroup.refreshInclusion`. */
  async refreshInclusion(): Promise<void> {
    const { controller, policy } = this.#parts;
    if (!policy.runsCommands) return;
    await Promise.all([...controller.serviceGroups].map((group) => this.#refreshInclusion(group)));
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
