import { hasDefect } from '../content.ts';
import type { ManagedFile, Text } from '../managed-file.ts';
import type { World } from '../world.ts';

/** The shortest delays between the retries after a timeout: they double from the first to the longest. */
const FIRST_DELAY_MS = 500;
const LONGEST_DELAY_MS = 1_800_000;

/** Checks that content which fails its verification, or which a service rejects, isn't put in place again and again. */
export class RejectionCheck {
  readonly #world: World;
  /** How often such content has been written since the last input. */
  readonly #writes = new Map<ManagedFile, number>();
  #inputAtMs = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Something has happened that justifies another attempt: a change, a fault, or an operator. */
  onInput(): void {
    this.#writes.clear();
    this.#inputAtMs = this.#world.clock.monotonicMs();
  }

  /** confetd has replaced `before`, and not for a rollback. */
  onWrite(file: ManagedFile, before: Text): void {
    const { program, text, treatment, dest } = file;
    if (program === undefined) return;
    const isRejected =
      program.isDuplicate(text) ||
      (treatment?.program.verifies === true && hasDefect(text, '!verify')) ||
      (program.kind === 'service' && hasDefect(text, '!load'));
    if (!isRejected) return;
    const others = program.kind === 'none' ? [] : program.files().filter((other) => other !== file);
    const isInconclusive =
      program.fault !== undefined || !program.verifies([before, ...others.map((other) => other.text)]);
    const { revision } = this.#world.keys;
    const behind = others.filter((other) =>
      [other.text, other.loaded].some((one) => other.revisionsOf(one, revision).length === 0),
    );
    // One attempt may have been planned before the input, and one follows it. Other changes add the subsets of a batch.
    const attempts = 2 + 2 * behind.length;
    const timesOut = this.#world.services.some((service) => service === program && service.rejectsByTimeout);
    const retries = timesOut && hasDefect(text, '!load') ? this.#retriesSinceInput() : 0;
    const writes = (this.#writes.get(file) ?? 0) + 1;
    if (!isInconclusive && !file.isMoving) this.#writes.set(file, writes);
    this.#world.check('rejected content stays away', writes <= attempts, `${dest} is ${text} again`, {
      'an edit of conf.d is taking effect': file.isMoving,
      'nothing shows that the content is at fault': isInconclusive,
      'a timeout says nothing about the content': writes > attempts && writes <= attempts + retries,
    });
  }

  /** A timeout says nothing about the content, so its retries don't end, but they slow down. */
  #retriesSinceInput(): number {
    const elapsedMs = this.#world.clock.monotonicMs() - this.#inputAtMs;
    const growing = Math.log2(1 + Math.min(elapsedMs, 2 * LONGEST_DELAY_MS) / FIRST_DELAY_MS);
    return Math.ceil(growing + elapsedMs / LONGEST_DELAY_MS);
  }
}
