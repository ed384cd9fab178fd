import { hasDefect } from '../content.js';
import type { ManagedFile, Text } from '../managed-file.js';
import type { World } from '../world.js';

/** Checks that content which fails its verification, or which a service rejects, isn't put in place again and again. */
export class RejectionCheck {
  readonly #world: World;
  /** How often such content has been written since the last input. */
  readonly #writes = new Map<ManagedFile, number>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Something has happened that justifies another attempt: a change, a fault, or an operator. */
  onInput(): void {
    this.#writes.clear();
  }

  /** confetd has replaced `before`, and not for a rollback. */
  onWrite(file: ManagedFile, before: Text): void {
    const { program, text, treatment, dest } = file;
    if (program === undefined || file.isMoving) return;
    const isRejected =
      program.isDuplicate(text) ||
      (treatment?.program.verifies === true && hasDefect(text, '!verify')) ||
      (program.kind === 'service' && hasDefect(text, '!load'));
    if (!isRejected) return;
    const others = program.kind === 'none' ? [] : program.files().filter((other) => other !== file);
    // Otherwise nothing shows that the content is at fault.
    if (program.fault !== undefined || !program.verifies([before, ...others.map((other) => other.text)]))
      return;
    const { revision } = this.#world.keys;
    const behind = others.filter((other) =>
      [other.text, other.loaded].some((one) => other.revisionsOf(one, revision).length === 0),
    );
    // One attempt may have been planned before the input, and one follows it. Other changes add the subsets of a batch.
    const allowed = 2 + 2 * behind.length;
    const writes = (this.#writes.get(file) ?? 0) + 1;
    this.#writes.set(file, writes);
    this.#world.check('rejected content stays away', writes <= allowed, `${dest} is ${text} again`);
  }
}
