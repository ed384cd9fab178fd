import { AlarmType } from '../../../proto/generated/etcd_rpc.ts';
import type { Alarms } from '../apply/alarms.ts';
import type { BackgroundTask, MemberEvent } from '../consensus/events.ts';
import type { StallMonitor } from './stall-monitor.ts';

export interface HealthNotifierDeps {
  readonly alarms: Pick<Alarms, 'isRaised'>;
  readonly stall: Pick<StallMonitor, 'cause'>;
}

/** Calls its listeners when the leader, the membership, the CORRUPT alarm or the cause of a stall changes. */
export class HealthNotifier implements BackgroundTask {
  readonly #deps: HealthNotifierDeps;
  readonly #listeners = new Set<() => void>();
  #wasCorrupt: boolean;
  #stallCause: string | undefined;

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
    const { cause } = this.#deps.stall;
    const isSame = isCorrupt === this.#wasCorrupt && cause === this.#stallCause;
    if (event.type !== 'leader' && event.type !== 'members' && isSame) return;
    this.#stallCause = cause;
    this.#wasCorrupt = isCorrupt;
    for (const listener of this.#listeners) listener();
  }
}
