import { withTimeout } from '../../lib/io/index.ts';
import type {
  RolloutMember,
  RolloutReport,
  RolloutSlots,
  SlotDecision,
  SlotRequest,
} from '../../render/index.ts';
import { Admission } from './admission.ts';
import { ReportWriter } from './report-writer.ts';
import { RolloutStore, type SlotDeps } from './store.ts';

const CLOSE_TIMEOUT_MS = 1_000;

interface Participant {
  readonly rollout: string;
  readonly admission: Admission;
  readonly writer: ReportWriter;
}

/**
 * Coordinates rollouts through the store: at most `parallel` hosts change at a time, and what has failed on one of them
 * reaches no further host. `decide.ts` and `results.ts` have the rules.
 *
 * A slot's lease is longer than the change can take, and isn't renewed for it. So a host that is partitioned from the
 * store can't change its files after its slot has passed to another host. If a host dies, the others wait for its lease to
 * expire.
 */
export class SlotCoordinator implements RolloutSlots {
  readonly #name: () => string;
  readonly #deps: SlotDeps;
  readonly #participants = new Map<string, Participant>();
  #onAvailable: (rollout: string) => void = () => {};

  /** `name` returns this host's name, which changes after a name collision. */
  constructor(name: () => string, deps: SlotDeps) {
    this.#name = name;
    this.#deps = deps;
  }

  onAvailable(listener: (rollout: string) => void): void {
    this.#onAvailable = listener;
  }

  async acquire(request: SlotRequest): Promise<SlotDecision> {
    const { admission, writer } = this.#participant(request);
    // Wait until the outcome of this host's last slot is recorded, because that outcome may halt the rollout.
    if (writer.isReleasing)
      return admission.retry("the release of this host's last rollout slot isn't recorded yet");
    return await admission.acquire(request, this.#name());
  }

  report(report: RolloutReport): Promise<void> {
    const { admission, writer } = this.#participant(report);
    if (!report.isWaiting) admission.leave();
    return writer.write(report);
  }

  /** Resolves when the store has what follows from all reports so far. */
  async flush(): Promise<void> {
    await Promise.all([...this.#participants.values()].map(({ writer }) => writer.flush()));
  }

  /** Has the files that wait in a rollout ask again, such as after the host at which it is halted has left. */
  reconsider(name: string): void {
    for (const { rollout, admission } of this.#participants.values())
      if (rollout === name) admission.reconsider();
  }

  /** Waits briefly for pending releases, so that the next host doesn't have to wait for a lease to expire. */
  async close(): Promise<void> {
    const closing = [...this.#participants.values()].map(({ admission, writer }) => {
      admission.leave();
      return writer.close();
    });
    await withTimeout(this.#deps.clock, CLOSE_TIMEOUT_MS, Promise.all(closing));
  }

  #participant({ rollout, service }: RolloutMember): Participant {
    return this.#participants.getOrInsertComputed(`${rollout}/${service}`, () => {
      const store = new RolloutStore(rollout, this.#deps);
      const writer = new ReportWriter(store, this.#name, this.#deps);
      const admission = new Admission(store, this.#deps, {
        available: () => this.#onAvailable(rollout),
        began: (change) => writer.onBegan(change),
      });
      return { rollout, admission, writer };
    });
  }
}
