import { RESERVED_DIRECTORY } from '../../../src/lib/keyspace.ts';
import type { Model } from './model.ts';
import { describeOperation, hasWritten, isLinearizable, type Operation, revisionOf } from './operation.ts';
import type { Violations } from './violations.ts';

/**
 * Compares the order of revisions with real time. Revisions order all writes, and each response names the revision that
 * it reflects. This order is a linearization if no response has a lower revision than any response received before its
 * call.
 */
export class OrderCheck {
  readonly #violations: Violations;
  readonly #model: Model;

  constructor(violations: Violations, model: Model) {
    this.#violations = violations;
    this.#model = model;
  }

  check(operations: readonly Operation[]): void {
    const completed = operations.filter(({ response }) => response !== undefined);
    this.#checkRealTimeOrder('reads are linearizable', completed, operations.filter(isLinearizable));
    const processOf = ({ machine, incarnation }: Operation) => `${machine} ${incarnation}`;
    for (const process of new Set(completed.map(processOf))) {
      const served = completed.filter((operation) => processOf(operation) === process);
      this.#checkRealTimeOrder('the revisions of a member never decrease', served, served);
    }
    this.#checkEffects(operations);
  }

  /**
   * Each operation in `later` must be at least as new as the newest of `completed` that returned before it was called.
   */
  #checkRealTimeOrder(invariant: string, completed: readonly Operation[], later: readonly Operation[]): void {
    const returns = completed.toSorted((a, b) => a.returned - b.returned);
    const calls = later.toSorted((a, b) => a.called - b.called);
    let newest: Operation | undefined;
    let at = 0;
    for (const operation of calls) {
      for (; at < returns.length && (returns[at] as Operation).returned < operation.called; at++) {
        const before = returns[at] as Operation;
        if (newest === undefined || revisionOf(before) > revisionOf(newest)) newest = before;
      }
      if (newest === undefined) continue;
      if (operation.response === undefined) {
        this.#checkUnknown(operation, revisionOf(newest));
        continue;
      }
      const revision = revisionOf(operation);
      if (revision < revisionOf(newest) || (hasWritten(operation) && revision === revisionOf(newest))) {
        this.#violations.add(
          invariant,
          `${describeOperation(operation)} returned at revision ${revision}, but before it was called ${describeOperation(newest)} had returned revision ${revisionOf(newest)}`,
        );
        return;
      }
    }
  }

  /** An operation without a response may have taken effect, but not before it was called. */
  #checkUnknown(operation: Operation, after: number): void {
    const revision = this.#revisionsByTag.get(operation.tag);
    if (revision === undefined || revision > after) return;
    this.#violations.add(
      'reads are linearizable',
      `${describeOperation(operation)} created revision ${revision}, but was called when ${after} was known`,
    );
  }

  readonly #revisionsByTag = new Map<string, number>();

  /** Finds the revision that each write created. Must be called before {@link check}. */
  indexEffects(): void {
    for (let revision = 2; revision <= this.#model.head; revision++) {
      for (const { type, key, value } of this.#model.events(revision)) {
        // The record of a rollout may be written with the same value twice.
        if (type === 'delete' || key.startsWith(RESERVED_DIRECTORY)) continue;
        const tag = value.toString('latin1');
        const known = this.#revisionsByTag.get(tag);
        if (known !== undefined && known !== revision)
          this.#violations.add(
            'nothing is applied twice',
            `${tag} was written at ${known} and at ${revision}`,
          );
        this.#revisionsByTag.set(tag, revision);
      }
    }
  }

  #checkEffects(operations: readonly Operation[]): void {
    for (const operation of operations) {
      const revision = this.#revisionsByTag.get(operation.tag);
      if (operation.rejected !== undefined && revision !== undefined) {
        this.#violations.add(
          'rejected operations have no effect',
          `${describeOperation(operation)} was rejected (${operation.rejected}), but created revision ${revision}`,
        );
      }
    }
  }
}
