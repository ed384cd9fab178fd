import { assert } from '../../../lib/index.ts';
import type { SnapshotMetadata } from '../../../proto/generated/raft.ts';
import type { AuthState } from '../../auth/index.ts';
import type { Lessor } from '../../lease/index.ts';
import type { Store } from '../../mvcc/index.ts';
import type { RawNode } from '../../raft/index.ts';
import type { Alarms } from '../apply/alarms.ts';
import type { StagedSnapshot, StateDirectory } from './state-directory.ts';

export interface SnapshotInstallerDeps {
  readonly raft: Pick<RawNode, 'pendingSnapshot'>;
  readonly stateDirectory: Pick<StateDirectory, 'accept' | 'drop' | 'install' | 'removePrevious' | 'stage'>;
  readonly store: Store;
  readonly lessor: Pick<Lessor, 'load'>;
  readonly alarms: Pick<Alarms, 'load'>;
  readonly auth: Pick<AuthState, 'restored'>;
}

/**
 * Replaces this member's state by the leader's, in steps that are each durable before the next: first the received
 * state is staged; then, when raft accepts it, the raft loop records the snapshot in the WAL and switches to the staged
 * state. After a crash in between, the next start completes or discards the installation.
 */
export class SnapshotInstaller {
  readonly #deps: SnapshotInstallerDeps;
  #staged: StagedSnapshot | undefined;

  constructor(deps: SnapshotInstallerDeps) {
    this.#deps = deps;
  }

  /**
   * Stages a received state, replacing an earlier staged one, and passes its metadata to raft through `step`. Index and
   * configuration are read from the state itself.
   */
  async stage(chunks: AsyncIterable<Buffer>, step: (metadata: SnapshotMetadata) => void): Promise<void> {
    const { stateDirectory, raft } = this.#deps;
    const staged = await stateDirectory.stage(chunks);
    const { index, term, confState } = staged;
    step({ index, term, confState });
    if (raft.pendingSnapshot === index) {
      stateDirectory.accept(staged);
      this.#staged = staged;
    } else {
      // Raft ignores a snapshot that is older than its log.
      await stateDirectory.drop(staged);
    }
  }

  /** Switches to the staged state, after its record in the WAL is durable. {@link removePrevious} must follow. */
  async install(metadata: SnapshotMetadata): Promise<void> {
    const { stateDirectory, store, lessor, alarms, auth } = this.#deps;
    const staged = this.#staged;
    assert(staged?.index === metadata.index, 'a snapshot is installed that was not staged');
    const backend = await stateDirectory.install(staged);
    // The store switches synchronously, and users, leases and alarms must too: nothing may read the new state with the
    // old permissions.
    const restored = store.restore(backend);
    auth.restored();
    lessor.load(store);
    alarms.load(store.table('alarms'));
    await restored;
    this.#staged = undefined;
  }

  /** Removes the previous state from the disk. */
  async removePrevious(): Promise<void> {
    await this.#deps.stateDirectory.removePrevious();
  }
}
