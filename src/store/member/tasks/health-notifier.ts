import { AlarmType } from '../../../proto/generated/etcd_rpc.js';
import type { Alarms } from '../apply/alarms.js';
import type { BackgroundTask, MemberEvent } from '../consensus/events.js';

export interface HealthNotifierDeps {
  readonly alarms: Pick<Alarms, 'isRaised'>;
}

/** Calls its listeners when the leader, the membership or the CORRUPT alarm changes, so that they needn't poll. */
export class HealthNotifier implements BackgroundTask {
  readonly #deps: HealthNotifierDeps;
  readonly #listeners = new Set<() => void>();
  #wasCorrupt: boolean;

  constructor(deps: HealthNotifierDeps) {
    this.#deps = deps;
    this.#wasCorrupt = deps.alarms.isRaised(AlarmType.Corrupt);
  }

  /** Returns a function that unsubscribes. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** An alarm is noticed at the tick that follows its entry. */
  onEvent(event: MemberEvent): void {
    const isCorrupt = this.#deps.alarms.isRaised(AlarmType.Corrupt);
    if (event.type !== 'leader' && event.type !== 'members' && isCorrupt === this.#wasCorrupt) return;
    this.#wasCorrupt = isCorrupt;
    for (const listener of this.#listeners) listener();
  }
}
