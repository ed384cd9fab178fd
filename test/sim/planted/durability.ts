import type { Entry, HardState } from '../../../src/proto/generated/raft.ts';
import { Tables } from '../../../src/store/mvcc/tables.ts';
import { TxnBuffer } from '../../../src/store/mvcc/txn-buffer.ts';
import { RawNode } from '../../../src/store/raft/rawnode.ts';
import { Wal } from '../../../src/store/wal/wal.ts';
import { wrap } from '../wrap.ts';
import { withFiles } from './disk-files.ts';
import type { PlantedBug } from './planted-bug.ts';

const SYNC_DELAY_MS = 40;

/** A write to the log counts as durable once it has been passed to the system; it is synced a little later. */
export const acknowledgeBeforeSync: PlantedBug = {
  name: 'acknowledge before sync',
  profile: 'crashes',
  seeds: 20,
  wrapPorts: (ports) => ({
    ...ports,
    disk: withFiles(ports.disk, async (file, path, mode) => {
      if (mode !== 'durable') return file;
      const lazy = await ports.disk.open(path, 'write');
      const write = async (position: number, data: Buffer): Promise<void> => {
        await lazy.write(position, data);
        ports.clock.schedule(SYNC_DELAY_MS, () => void lazy.sync().catch(() => undefined));
      };
      return {
        ...file,
        write,
        writeBlocking: (position, data) => void write(position, data).catch(() => undefined),
        close: async () => {
          await lazy.close();
          await file.close();
        },
      };
    }),
  }),
};

/** A new term or vote alone isn't written; it is included in the next write of entries. */
export const skipVoteSync: PlantedBug = {
  name: "skip the vote's sync",
  profile: 'elections',
  seeds: 60,
  plant: () => {
    const unwritten = new WeakMap<Wal, HardState>();
    return wrap(
      Wal.prototype,
      'append',
      (append) =>
        function (this: Wal, entries, hardState) {
          if (entries.length > 0) return append.call(this, entries, hardState ?? unwritten.get(this));
          if (hardState !== undefined) unwritten.set(this, hardState);
          return Promise.resolve();
        },
    );
  },
};

interface ApplyState {
  /** Entries that are being written. */
  pending: Entry[];
  /** The newest entry returned for applying, by raft and by this wrapper. */
  byRaft: number;
  byWrapper: number;
}

/** Entries that a quorum has are applied although they aren't durable on this member yet. */
export const applyBeforeSync: PlantedBug = {
  name: "apply before the member's own sync",
  profile: 'slow',
  seeds: 40,
  plant: () => {
    const nodes = new WeakMap<RawNode, ApplyState>();
    const stateOf = (raft: RawNode): ApplyState => {
      const known = nodes.get(raft);
      if (known !== undefined) return known;
      const { applied } = raft.status;
      const node: ApplyState = { pending: [], byRaft: applied, byWrapper: applied };
      nodes.set(raft, node);
      return node;
    };
    const undo = [
      wrap(
        RawNode.prototype,
        'ready',
        (ready) =>
          function (this: RawNode) {
            const node = stateOf(this);
            const result = ready.call(this);
            const { append } = result;
            const first = append?.entries[0]?.index ?? Number.POSITIVE_INFINITY;
            node.pending = [...node.pending.filter(({ index }) => index < first), ...(append?.entries ?? [])];
            if (append?.snapshot?.metadata !== undefined) {
              node.pending = [...append.entries];
              node.byRaft = append.snapshot.metadata.index;
              node.byWrapper = node.byRaft;
            }
            node.byRaft = result.committed.at(-1)?.index ?? node.byRaft;
            const { commit } = this.status;
            const committed = result.committed.filter(({ index }) => index > node.byWrapper);
            node.byWrapper = committed.at(-1)?.index ?? node.byWrapper;
            for (const entry of node.pending) {
              if (entry.index !== node.byWrapper + 1 || entry.index > commit) continue;
              committed.push(entry);
              node.byWrapper = entry.index;
            }
            return { ...result, committed };
          },
      ),
      wrap(
        RawNode.prototype,
        'applied',
        (applied) =>
          function (this: RawNode, index) {
            applied.call(this, Math.min(index, stateOf(this).byRaft));
          },
      ),
    ];
    return () => {
      for (const restore of undo) restore();
    };
  },
};

const swallow = (work: Promise<void>) => work.catch(() => undefined);

/** A failed sync counts as successful. */
export const ignoreFailedSync: PlantedBug = {
  name: 'ignore a failed sync',
  profile: 'disks',
  seeds: 20,
  wrapPorts: (ports) => ({
    ...ports,
    disk: withFiles(ports.disk, (file) => ({
      ...file,
      write: (position, data) => swallow(file.write(position, data)),
      writeBlocking: (position, data) => {
        try {
          file.writeBlocking?.(position, data);
        } catch {
          // Swallowed as well.
        }
      },
      sync: () => swallow(file.sync()),
    })),
  }),
};

/** Segments are deleted once their entries are applied, even if the state on disk doesn't include them. */
export const dropSegmentEarly: PlantedBug = {
  name: 'drop a segment before the state is flushed',
  profile: 'slow',
  seeds: 40,
  plant: () =>
    wrap(
      Wal.prototype,
      'release',
      (release) =>
        function (this: Wal) {
          return release.call(this, this.lastIndex);
        },
    ),
};

/** The writes of a long entry are visible immediately, and reach the disk before the entry is complete. */
export const exposePartialEntry: PlantedBug = {
  name: 'expose a partially applied entry',
  profile: 'crashes',
  seeds: 20,
  plant: () => {
    const begun: Tables[] = [];
    const open = new WeakMap<TxnBuffer, Tables | undefined>();
    const tablesOf = (layer: TxnBuffer): Tables | undefined => {
      if (!open.has(layer)) open.set(layer, begun.pop());
      return open.get(layer);
    };
    const undo = [
      wrap(
        Tables.prototype,
        'beginBufferedEntry',
        (begin) =>
          function (this: Tables) {
            begin.call(this);
            begun.push(this);
          },
      ),
      wrap(
        TxnBuffer.prototype,
        'put',
        (put) =>
          function (this: TxnBuffer, table, key, value) {
            put.call(this, table, key, value);
            tablesOf(this)?.put(table, key, value);
          },
      ),
      wrap(
        TxnBuffer.prototype,
        'remove',
        (remove) =>
          function (this: TxnBuffer, table, key) {
            remove.call(this, table, key);
            tablesOf(this)?.remove(table, key);
          },
      ),
    ];
    return () => {
      for (const restore of undo) restore();
    };
  },
};
