import { formatSeconds, groupBy } from '../../lib/index.ts';
import { type Clock, unlessAborted, withDeadline } from '../../lib/io/index.ts';
import type { Driver } from '../drivers/driver.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import type { BackendAtRisk } from '../readiness.ts';
import type { BackendCause, ServiceChange, ServiceSpec, UnprovenBackend } from '../types.ts';

/** A worker that doesn't answer must not delay the answer to whether the service runs. */
const LOOK_TIMEOUT_MS = 2_000;

/** Of the changes that have put one backend at risk, the first and the latest ones are kept. */
const MAX_CAUSES = 16;
const MAX_KEYS = 16;

interface Entry extends Pick<UnprovenBackend, 'causes'> {
  /** By `BACKEND/SERVER`, when an update has renewed a server. Empty after a reload. */
  readonly updatedAtMs: Map<string, number>;
  readonly changedAtMs: number;
  /** What a check has found, once every server has failed one. Stays, although a later reload resets the checks. */
  failure?: string | undefined;
}

/**
 * The backends of a load balancer that changes have put at risk: see `BackendAtRisk`. Each is listed until one of its servers
 * has passed a check and is up, or until it is no longer in use or no longer has checks.
 */
export class UnprovenBackends {
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry>();
  /** The backends that this process has listed, so that what an earlier one has saved about them is out of date. */
  readonly #known = new Set<string>();
  readonly #downBefore = new Set<string>();
  #reloadedAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes over what an earlier process of confetd has listed. */
  restore(saved: readonly BackendCause[]): void {
    const byName = groupBy(saved, ({ name }) => name);
    for (const name of this.#known)
      if (!byName.has(name) && !this.#entries.has(name)) this.#known.delete(name);
    for (const [name, causes] of byName) {
      if (this.#known.has(name)) continue;
      this.#known.add(name);
      this.#entries.set(name, { causes, changedAtMs: this.#clock.monotonicMs(), updatedAtMs: new Map() });
    }
  }

  /**
   * Adds the backends that a change has put at risk, and returns them. One without a server that was up counts only if it
   * is still listed and has renewed servers, so that a second wrong check doesn't pass for the correction of the first.
   *
   * If a file's previous content is unknown, as after an edit while confetd was stopped, all its servers count as renewed.
   * A change that replaces the edit then fails for a listed backend, even if it alters no check.
   */
  onChanged(
    { files, keys = [], revision = 0, since = revision }: ServiceChange,
    atRisk: readonly BackendAtRisk[],
    isReload: boolean,
  ): readonly BackendAtRisk[] {
    const changedAtMs = this.#clock.monotonicMs();
    if (isReload) {
      this.#reloadedAtMs = changedAtMs;
      for (const { updatedAtMs } of this.#entries.values()) updatedAtMs.clear();
    }
    for (const { name, hadServerUp } of atRisk) this.#downBefore[hadServerUp ? 'delete' : 'add'](name);
    const dests = new Set(files.map(({ dest }) => dest));
    const added = atRisk.filter(
      ({ name, hadServerUp, renewed }) => hadServerUp || (this.#entries.has(name) && renewed.length > 0),
    );
    for (const { name, renewed } of added) {
      const last = this.#entries.get(name);
      const causes = [
        ...(last?.causes ?? []),
        { name, dests, keys: keys.slice(0, MAX_KEYS), since, revision },
      ];
      const updatedAtMs = new Map(last?.updatedAtMs);
      for (const server of isReload ? [] : renewed) updatedAtMs.set(`${name}/${server}`, changedAtMs);
      this.#known.add(name);
      this.#entries.set(name, {
        causes: causes.toSpliced(1, causes.length - MAX_CAUSES),
        changedAtMs,
        updatedAtMs,
      });
    }
    return added;
  }

  /** Whether a backend had no server up before the last change that has put it at risk. */
  wasDownBefore(name: string): boolean {
    return this.#downBefore.has(name);
  }

  /** A look at all backends has found only these without a server that is up. */
  onFoundDown(names: ReadonlySet<string>): void {
    for (const name of this.#downBefore) if (!names.has(name)) this.#downBefore.delete(name);
  }

  forget(backends: readonly BackendAtRisk[]): void {
    for (const { name } of backends) this.#entries.delete(name);
  }

  /** As of the last {@link look}. The checks have the timeout of a reload for their answer. */
  list({ reloadTimeoutMs }: ServiceSpec): readonly UnprovenBackend[] {
    return [...this.#entries].map(([name, { failure, changedAtMs, causes }]): UnprovenBackend => {
      if (failure !== undefined) {
        const detail = `every server of the backend ${name} has failed its health check since the change, such as ${failure}`;
        return { causes, name, state: 'failed', detail };
      }
      const isOverdue = this.#clock.monotonicMs() - changedAtMs >= reloadTimeoutMs;
      const period = isOverdue ? `within ${formatSeconds(reloadTimeoutMs)} of` : 'since';
      const detail = `no server of the backend ${name} has passed a health check ${period} the change`;
      return { causes, name, state: isOverdue ? 'overdue' : 'pending', detail };
    });
  }

  /** Asks the running process. Resolves with false if there is no socket for that. Never rejects. */
  async look(driver: Driver, spec: ServiceSpec, main: ProcessInfo): Promise<boolean> {
    const asked = new Map(this.#entries);
    if (asked.size === 0) return true;
    const nowMs = this.#clock.monotonicMs();
    const updates = [...asked.values()].flatMap(({ updatedAtMs }) => [...updatedAtMs]);
    const query = {
      spec,
      main,
      names: [...asked.keys()],
      sinceReloadMs: nowMs - this.#reloadedAtMs,
      sinceUpdateMs: new Map(updates.map(([server, atMs]) => [server, nowMs - atMs])),
    };
    const ask = async (signal: AbortSignal) => ({
      results: await driver.backendResults?.(query, signal),
    });
    const answer = await withDeadline(this.#clock, LOOK_TIMEOUT_MS, undefined, (signal) =>
      unlessAborted(ask(signal), signal),
    ).catch(() => undefined);
    if (answer?.results === undefined) return answer === undefined;
    for (const [name, entry] of asked) {
      entry.failure = answer.results.get(name) ?? entry.failure;
      // A change may have renewed the backend again meanwhile.
      if (!answer.results.has(name) && this.#entries.get(name) === entry) this.#entries.delete(name);
    }
    return true;
  }
}
