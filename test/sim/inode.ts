import type { Prng } from '../../src/store/raft/prng.ts';

/** Number of bytes that a disk writes atomically. */
const SECTOR = 512;

/** A change of a file's content that may not be on the disk yet. */
export type Change =
  | { readonly kind: 'write'; readonly position: number; readonly data: Buffer }
  | { readonly kind: 'truncate'; readonly length: number };

const NO_OP: Change = { kind: 'write', position: 0, data: Buffer.alloc(0) };

/** Growable data, with zeros where nothing was written. */
class Content {
  size = 0;
  #bytes = Buffer.alloc(0);

  /** The bytes in `[from, to)` that exist. */
  read(from: number, to: number): Buffer {
    return Buffer.from(this.#bytes.subarray(Math.min(from, this.size), Math.min(to, this.size)));
  }

  write(position: number, data: Buffer): void {
    const end = position + data.length;
    this.#reserve(end);
    data.copy(this.#bytes, position);
    this.size = Math.max(this.size, end);
  }

  truncate(length: number): void {
    this.#reserve(length);
    this.#bytes.fill(0, Math.min(length, this.size), Math.max(length, this.size));
    this.size = length;
  }

  copyFrom(other: Content): void {
    this.#bytes = Buffer.from(other.#bytes.subarray(0, other.size));
    this.size = other.size;
  }

  #reserve(bytes: number): void {
    if (bytes <= this.#bytes.length) return;
    const grown = Buffer.alloc(Math.max(bytes, this.#bytes.length * 2));
    this.#bytes.copy(grown, 0, 0, this.size);
    this.#bytes = grown;
  }
}

/**
 * A file's content in two versions, in the page cache and on the disk, with the changes in between. Names
 * belong to the directories.
 */
export class FileNode {
  readonly kind = 'file';
  readonly #current = new Content();
  readonly #durable = new Content();
  #pending: Change[] = [];
  /** Number of changes that were made durable or lost so far. */
  #flushed = 0;
  #hasDiscarded = false;

  get size(): number {
    return this.#current.size;
  }

  /** Marks the changes that a sync beginning now makes durable; see {@link syncTo}. */
  get mark(): number {
    return this.#flushed + this.#pending.length;
  }

  read(position: number, length: number): Buffer {
    return this.#current.read(position, position + length);
  }

  /** Keeps `data` without copying it. Returns the change for {@link makeDurable}. */
  write(position: number, data: Buffer): Change {
    this.#current.write(position, data);
    const change: Change = { kind: 'write', position, data };
    this.#pending.push(change);
    return change;
  }

  /** Makes one change durable, but no earlier one, which is all that O_DSYNC guarantees. */
  makeDurable(change: Change): void {
    const at = this.#pending.lastIndexOf(change);
    if (at < 0) return;
    apply(this.#durable, change);
    // The change keeps its position, because marks count positions.
    this.#pending[at] = NO_OP;
  }

  /**
   * Called when a sync of this change has failed. The change never reaches the disk, whatever is synced later, because
   * Linux marks the pages of a failed sync as clean. This process still sees it.
   */
  discard(change: Change): void {
    const at = this.#pending.lastIndexOf(change);
    if (at >= 0) this.#pending[at] = NO_OP;
    this.#hasDiscarded = true;
  }

  /** Like {@link discard}, for all changes before `mark`. */
  discardTo(mark: number): void {
    this.#pending.fill(NO_OP, 0, Math.max(mark - this.#flushed, 0));
    this.#hasDiscarded = true;
  }

  /** Drops discarded changes from the page cache, so that the next process sees only what is or will be on the disk. */
  reread(): void {
    if (!this.#hasDiscarded) return;
    this.#hasDiscarded = false;
    this.#current.copyFrom(this.#durable);
    for (const change of this.#pending) apply(this.#current, change);
  }

  truncate(length: number): void {
    this.#current.truncate(length);
    this.#pending.push({ kind: 'truncate', length });
  }

  /** Makes the changes before `mark` durable. */
  syncTo(mark: number): void {
    const changes = this.#pending.splice(0, Math.max(mark - this.#flushed, 0));
    for (const change of changes) apply(this.#durable, change);
    this.#flushed += changes.length;
  }

  /**
   * Simulates a power loss: each unsynced change is independently kept, lost or torn. Torn means that each of its
   * 512-byte sectors is kept or lost. A kept sector also contains everything that was written to it before, because the
   * system writes the current page, never the bytes of a single write.
   */
  losePower(prng: Prng): void {
    const lastKept = new Map<number, number>();
    let size = this.#durable.size;
    for (const [at, change] of this.#pending.entries()) {
      const outcome = prng.below(3);
      const survives = () => outcome === 0 || (outcome === 1 && prng.chance(0.5));
      const [from, to] =
        change.kind === 'write'
          ? [change.position, change.position + change.data.length]
          : [change.length, Math.max(change.length, this.#current.size, this.#durable.size)];
      for (let sector = Math.floor(from / SECTOR); sector * SECTOR < to; sector++) {
        if (survives()) lastKept.set(sector, at);
      }
      if (survives()) size = change.kind === 'write' ? Math.max(size, to) : change.length;
    }
    const sectorsOf = new Map<number, number[]>();
    for (const [sector, at] of lastKept) {
      const sectors = sectorsOf.get(at);
      if (sectors === undefined) sectorsOf.set(at, [sector]);
      else sectors.push(sector);
    }
    const kept = new Content();
    kept.copyFrom(this.#durable);
    const all = new Content();
    all.copyFrom(this.#durable);
    for (const [at, change] of this.#pending.entries()) {
      apply(all, change);
      for (const sector of sectorsOf.get(at) ?? []) {
        kept.write(sector * SECTOR, all.read(sector * SECTOR, (sector + 1) * SECTOR));
      }
    }
    kept.truncate(size);
    this.#durable.copyFrom(kept);
    this.#current.copyFrom(kept);
    this.#flushed += this.#pending.length;
    this.#pending = [];
  }
}

function apply(content: Content, change: Change): void {
  if (change.kind === 'write') content.write(change.position, change.data);
  else content.truncate(change.length);
}

export type Node = FileNode | DirectoryNode;

/** A change of a directory's names that may not be on the disk yet. */
type NameChange =
  | { readonly kind: 'add'; readonly name: string; readonly node: Node }
  | { readonly kind: 'remove'; readonly name: string; readonly node: Node }
  | { readonly kind: 'move'; readonly to: string; readonly node: Node };

/** A directory's names in two versions: in the kernel's cache and on the disk. */
export class DirectoryNode {
  readonly kind = 'directory';
  readonly names = new Map<string, Node>();
  readonly #durable = new Map<string, Node>();
  #pending: NameChange[] = [];
  #flushed = 0;

  /** Like {@link FileNode.mark}. */
  get mark(): number {
    return this.#flushed + this.#pending.length;
  }

  add(name: string, node: Node): void {
    this.#change({ kind: 'add', name, node });
  }

  remove(name: string, node: Node): void {
    this.#change({ kind: 'remove', name, node });
  }

  /** Renames a node within this directory, replacing any node called `to`. */
  move(to: string, node: Node): void {
    this.#change({ kind: 'move', to, node });
  }

  syncTo(mark: number): void {
    const changes = this.#pending.splice(0, Math.max(mark - this.#flushed, 0));
    for (const change of changes) rename(this.#durable, change);
    this.#flushed += changes.length;
  }

  /** Simulates a power loss: each unsynced change of a name is independently kept or lost, as a whole. */
  losePower(prng: Prng): void {
    for (const change of this.#pending) {
      if (prng.chance(0.5)) rename(this.#durable, change);
    }
    this.#flushed += this.#pending.length;
    this.#pending = [];
    this.names.clear();
    for (const [name, node] of this.#durable) {
      this.names.set(name, node);
      node.losePower(prng);
    }
  }

  /** Like {@link FileNode.reread}, for the whole directory. */
  reread(): void {
    for (const node of this.names.values()) node.reread();
  }

  #change(change: NameChange): void {
    rename(this.names, change);
    this.#pending.push(change);
  }
}

function rename(names: Map<string, Node>, change: NameChange): void {
  if (change.kind === 'add') {
    names.set(change.name, change.node);
  } else if (change.kind === 'remove') {
    if (names.get(change.name) === change.node) names.delete(change.name);
  } else {
    // Remove the node under any name: if a file was renamed twice and the first change was lost, it must have only one
    // name.
    for (const [name, node] of names) {
      if (node === change.node) names.delete(name);
    }
    names.set(change.to, change.node);
  }
}
