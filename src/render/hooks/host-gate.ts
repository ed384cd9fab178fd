import { isDeepStrictEqual } from 'node:util';
import type { SourcePosition } from '../../backends/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { AwaitedHosts, HookCoordinator } from './coordinator.ts';
import type { HookInput } from './input.ts';

/** How long it takes, with a margin, until this host learns that another one is no longer stuck. */
const PROPAGATION_MS = 3_000;
const NO_HOSTS: AwaitedHosts = { names: [], count: 0, isStuck: false };

export interface HostGateDeps {
  readonly coordinator: HookCoordinator;
  readonly clock: Clock;
  readonly onChange: () => void;
}

/**
 * Tells the `FileGate` of a hook with `once = "cluster"` how far the files of all hosts have got. That is a second
 * shared position, which runs ahead of the hook's own, and which an operator can move from any host.
 */
export class HostGate {
  readonly #id: string;
  readonly #deps: HostGateDeps;
  #awaited = NO_HOSTS;
  /**
   * For `PROPAGATION_MS` after this, a report that a host is stuck may be from before its repair, and fails no wait.
   */
  #recheckedAtMs = 0;
  #isStuck = false;

  /** `hookId`: see `sharedId`. */
  constructor(hookId: string, deps: HostGateDeps) {
    this.#id = `${hookId}+files`;
    this.#deps = deps;
  }

  get awaited(): AwaitedHosts {
    return this.#awaited;
  }

  /** Whether a host is known to have been stuck after the last call of {@link recheck}. */
  get isStuck(): boolean {
    return this.#isStuck;
  }

  /** Must be called when a stuck host may just have been resumed or repaired. */
  recheck(): void {
    this.#recheckedAtMs = this.#deps.clock.monotonicMs();
    this.#isStuck = false;
  }

  /** Returns the revision that all hosts have applied, if it covers the input. `isApplied`: see `HostsQuestion`. */
  async poll(origin: string, input: HookInput, isApplied: boolean): Promise<number | undefined> {
    const { coordinator, clock, onChange } = this.#deps;
    // The changes of a layer beside the store have no revision of their own.
    const revisions = input.events.map(({ modRevision }) => modRevision || input.revision);
    // A gap may hide a change of any key up to the input's revision, so all files of the hosts have to be that far.
    const isComplete = input.gap === undefined;
    const to = revisions.reduce((a, b) => Math.max(a, b), isComplete ? 0 : input.revision);
    const from = revisions.reduce((a, b) => Math.min(a, b), to);
    const keys = isComplete ? input.events.map(({ key }) => key) : undefined;
    // The worker reports it if the store can't be used.
    const verdict = await coordinator
      .pollHosts(this.#id, { origin, from, to, keys, isApplied })
      .catch(() => undefined);
    const applied = verdict !== undefined && verdict.revision >= to ? verdict.revision : undefined;
    const before = [this.#awaited, this.#isStuck];
    this.#awaited = (applied === undefined ? verdict?.awaited : undefined) ?? NO_HOSTS;
    this.#isStuck = this.#awaited.isStuck && clock.monotonicMs() - this.#recheckedAtMs >= PROPAGATION_MS;
    if (!isDeepStrictEqual(before, [this.#awaited, this.#isStuck])) onChange();
    return applied;
  }

  /** Lets the changes up to a position pass on all hosts. Rejects if the coordinator does. */
  release(position: SourcePosition): Promise<void> {
    return this.#deps.coordinator.advance(this.#id, position);
  }
}
