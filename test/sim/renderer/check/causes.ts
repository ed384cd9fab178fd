import type { ManagedFile } from '../managed-file.ts';
import type { World } from '../world.ts';

/** Something that has really gone wrong with a file, and that an answer may therefore report. */
export type Cause =
  | 'failed check'
  | 'failed reload'
  | 'rejection'
  | 'no effect'
  | 'no proof'
  | 'earlier lack of proof'
  | 'stop during a change'
  | 'missing key'
  | 'broken template'
  | 'paused rollout'
  | 'pause'
  | 'shortage'
  | 'exit'
  | 'restore';

/** Remembers until when each cause has applied to each file. */
export class Causes {
  readonly #world: World;
  readonly #untilMs = new Map<ManagedFile, Map<Cause, number>>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Records an event, or the end of a condition. */
  note(cause: Cause, files: readonly ManagedFile[] = this.#world.destinations): void {
    for (const file of files) this.#of(file).set(cause, this.#world.clock.monotonicMs());
  }

  /** Begins or ends a condition. */
  set(cause: Cause, file: ManagedFile, applies: boolean): void {
    if (applies) this.#of(file).set(cause, Number.POSITIVE_INFINITY);
    else if (this.#of(file).get(cause) === Number.POSITIVE_INFINITY) this.note(cause, [file]);
  }

  /** Whether the cause has applied at some time from `sinceMs` on. */
  has(cause: Cause, file: ManagedFile, sinceMs: number): boolean {
    return (this.#of(file).get(cause) ?? -1) >= sinceMs;
  }

  #of(file: ManagedFile): Map<Cause, number> {
    const untilMs = this.#untilMs.get(file) ?? new Map<Cause, number>();
    this.#untilMs.set(file, untilMs);
    return untilMs;
  }
}
