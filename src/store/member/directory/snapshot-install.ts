import { assert } from '../../../lib/index.js';
import type { SnapshotMetadata } from '../../../proto/generated/raft.js';
import type { Core } from '../core.js';
import type { Staged } from './state-directory.js';

/**
 * Replaces this member's state by the leader's, in steps that are each durable before the next: first the received
 * state is staged; then, when raft asks for it, the loop records the snapshot in the WAL and switches to the staged
 * state. After a crash in between, the next start completes or discards the install.
 */
export class SnapshotInstall {
  readonly #parts: Core;
  #staged: Staged | undefined;

  constructor(parts: Core) {
    this.#parts = parts;
  }

  /**
   * Stages a received state, replacing an earlier staged one, and passes its metadata to raft through `step`. Index and
   * configuration are read from the state itself.
   */
  async stage(chunks: AsyncIterable<Buffer>, step: (metadata: SnapshotMetadata) => void): Promise<void> {
    const { states, raft } = this.#parts;
    const staged = await states.stage(chunks);
    const { index, term, confState } = staged;
    step({ index, term, confState });
    if (raft.pendingSnapshot === index) {
      states.accept(staged);
      this.#staged = staged;
    } else {
      // Raft ignores a snapshot that is older than its log.
      await states.drop(staged);
    }
  }

  /** Switches to the staged state, after its record in the WAL is durable. {@link dropPrevious} must follow. */
  async install(metadata: SnapshotMetadata): Promise<void> {
    const { states, store, lessor, alarms, auth } = this.#parts;
    const staged = this.#staged;
    assert(staged?.index === metadata.index, 'a snapshot is installed that was not staged');
    const backend = await states.install(staged);
    // It switches in this turn. Nothing may read the new state by the old permissions.
    const restored = store.restore(backend);
    auth.restored();
    lessor.load(store);
    alarms.load(store.table('alarms'));
    await restored;
    this.#staged = undefined;
  }

  /** Removes the previous state from the disk. */
  async dropPrevious(): Promise<void> {
    await this.#parts.states.forget();
  }
}
