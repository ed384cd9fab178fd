import type { ConfState, Entry, SnapshotMetadata } from '../../src/proto/generated/raft.ts';
import { TABLES } from '../../src/store/mvcc/backend/backend.ts';
import type { Memtable } from '../../src/store/mvcc/memtable.ts';
import { Store } from '../../src/store/mvcc/store.ts';
import { Tables } from '../../src/store/mvcc/tables.ts';
import type { StoreEvent } from '../../src/store/mvcc/types.ts';
import { RawNode } from '../../src/store/raft/rawnode.ts';
import { ProcessClock } from './process-clock.ts';
import { wrap } from './wrap.ts';

/** The effect of an entry on the state, as a few numbers. */
export interface Applied {
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  /** Hash of all rows that the entry wrote or removed, in order. */
  readonly rows: number;
  /** Set if the entry changed the configuration. */
  readonly conf: string | undefined;
}

/** Receives events from inside the members. Each call names the process in which the event happened. */
export interface Observer {
  /** Raft has returned these entries as committed and durable there. */
  committed(process: ProcessClock, entries: readonly Entry[]): void;
  /** A snapshot has been installed, with the configuration that raft has now. */
  installed(process: ProcessClock, snapshot: SnapshotMetadata, conf: string): void;
  /** The store has a new revision. Called before {@link applied} and before watchers are notified. */
  revised(
    process: ProcessClock,
    entry: { index: number },
    revision: number,
    events: readonly StoreEvent[],
  ): void;
  applied(process: ProcessClock, applied: Applied): void;
}

let observer: Observer | undefined;

/** Until the next call, this observer receives the events of all members in this thread. */
export function observe(next: Observer | undefined): void {
  observer = next;
}

function describeConf({ voters, learners }: ConfState): string {
  const list = (ids: readonly bigint[]) => ids.map((id) => id.toString(16).slice(0, 4)).join(' ');
  return learners.length === 0 ? `[${list(voters)}]` : `[${list(voters)} | ${list(learners)}]`;
}

/** Hashes of the rows of entries being applied, by where they are written: the tables, or a long entry's own layer. */
const digests = new WeakMap<object, number>();
let conf: string | undefined;

function updateDigest(rows: object, text: string): void {
  let hash = digests.get(rows);
  if (hash === undefined || observer === undefined) return;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  digests.set(rows, hash >>> 0);
}

function begin(rows: object): void {
  digests.set(rows, 0x811c9dc5);
  conf = undefined;
}

function end(rows: object, applied: { index: number; term: number; revision: number }): void {
  const process = ProcessClock.current;
  const digest = digests.get(rows) ?? 0;
  digests.delete(rows);
  if (process !== undefined) observer?.applied(process, { ...applied, rows: digest, conf });
  conf = undefined;
}

function describeWrite(table: string, key: string, value: Buffer | null): string {
  return value === null ? `-${table}\0${key}` : `+${table}\0${key}\0${value.toString('latin1')}`;
}

/** Which rows of a buffer are stored, and which derived, differs between members. */
function digestBuffer(layer: Memtable): void {
  begin(layer);
  for (const table of TABLES) {
    const rows = new Map(layer.derivedRows(table));
    for (const write of layer.iterateWrites())
      if (write.table === table) rows.set(write.key, write.value ?? null);
    for (const key of [...rows.keys()].sort())
      updateDigest(layer, describeWrite(table, key, rows.get(key) ?? null));
  }
}

/** Observes members by wrapping their methods, so that nothing in src/ depends on the simulator. */
function install(): void {
  wrap(
    Tables.prototype,
    'beginEntry',
    (original) =>
      function (this: Tables) {
        original.call(this);
        begin(this);
      },
  );
  wrap(
    Tables.prototype,
    'put',
    (put) =>
      function (this: Tables, table, key, value) {
        put.call(this, table, key, value);
        updateDigest(this, describeWrite(table, key, value));
      },
  );
  wrap(
    Tables.prototype,
    'remove',
    (remove) =>
      function (this: Tables, table, key) {
        remove.call(this, table, key);
        updateDigest(this, describeWrite(table, key, null));
      },
  );
  wrap(
    Tables.prototype,
    'endEntry',
    (original) =>
      function (this: Tables, applied) {
        original.call(this, applied);
        end(this, applied);
      },
  );
  wrap(
    Tables.prototype,
    'endBufferedEntry',
    (original) =>
      function (this: Tables, layer, applied) {
        digestBuffer(layer);
        original.call(this, layer, applied);
        end(layer, applied);
      },
  );
  wrap(
    Store.prototype,
    'commit',
    (commit) =>
      function (this: Store, entry) {
        const process = ProcessClock.current;
        if (process !== undefined && entry.revision > this.revision)
          observer?.revised(process, entry, entry.revision, entry.events);
        commit.call(this, entry);
      },
  );
  wrap(
    RawNode.prototype,
    'ready',
    (ready) =>
      function (this: RawNode) {
        const result = ready.call(this);
        const process = ProcessClock.current;
        if (process !== undefined && result.committed.length > 0)
          observer?.committed(process, result.committed);
        return result;
      },
  );
  wrap(
    RawNode.prototype,
    'applyConfChange',
    (apply) =>
      function (this: RawNode, change) {
        const result = apply.call(this, change);
        conf = describeConf(result);
        return result;
      },
  );
  wrap(
    RawNode.prototype,
    'appended',
    (appended) =>
      function (this: RawNode, append) {
        appended.call(this, append);
        const process = ProcessClock.current;
        const metadata = append.snapshot?.metadata;
        if (process !== undefined && metadata !== undefined)
          observer?.installed(process, metadata, describeConf(this.status.confState));
      },
  );
}

install();
