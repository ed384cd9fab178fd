import { parse } from '../content.js';
import type { Writer } from '../disk.js';
import type { ManagedFile, Text } from '../managed-file.js';
import type { World } from '../world.js';

/** A file may be replaced this long after the swap of another one in its batch has failed. */
const SWAP_MS = 1_000;

class FileHistory {
  /** The oldest revision that a new render may be of. */
  floor = 1;
  /** What a rollback may restore: the contents that confetd has replaced since the program last had the one in place. */
  readonly previous = new Set<Text>();
  /** When the last of them was replaced. */
  replacedAtMs = 0;
  readonly foreign = new Set<Text>();
  readonly checked = new Set<Text>();
  readonly verified = new Set<Text>();
  /** The contents that confetd has written while they had to be verified, and when it did. */
  readonly writtenAtMs = new Map<Text, number>();
}

/** Checks each change of a destination. */
export class FileCheck {
  readonly #world: World;
  readonly #histories = new Map<ManagedFile, FileHistory>();
  #failedAtMs = Number.NEGATIVE_INFINITY;

  constructor(world: World) {
    this.#world = world;
  }

  /** Returns whether it may be a rollback. */
  onWrite(file: ManagedFile, before: Text, writer: Writer): boolean {
    const history = this.#historyOf(file);
    const { text } = file;
    if (writer === 'hand' || (writer === 'fault' && text !== undefined && parse(text) === undefined)) {
      history.foreign.add(text);
      file.editedAtMs = this.#world.clock.monotonicMs();
      // If confetd is about to replace the file, it may have read either.
      history.previous.add(before).add(text);
      // The verification of the replaced content may have read the edit instead.
      if (writer === 'hand') history.verified.add(before);
    }
    // The file of an item that confetd has only taken over isn't removed with the item.
    file.isForeign = history.foreign.has(text) || (file.isItem && file.isForeign && text !== undefined);
    if (writer !== 'confetd') return false;
    this.#world.count('files written');
    file.writtenAtMs = this.#world.clock.monotonicMs();
    const hasFailed = this.#failedAtMs >= history.replacedAtMs - SWAP_MS;
    if (hasFailed && history.previous.has(text)) {
      this.#world.count('rollbacks');
      // It may also be a new render of keys that have their earlier values again.
      if (file.revisionsOf(text, history.floor).length > 0) history.previous.add(before);
      return true;
    }
    this.#checkRender(file, history);
    if (before === file.loaded && !hasFailed && !history.foreign.has(before)) history.previous.clear();
    history.previous.add(before);
    history.replacedAtMs = this.#world.clock.monotonicMs();
    return false;
  }

  #checkRender(file: ManagedFile, history: FileHistory): void {
    const { violations, clock } = this.#world;
    const { dest, text, treatment, isMoving } = file;
    const [revision] = file.revisionsOf(text, history.floor);
    if (revision !== undefined) history.floor = revision;
    else if (file.revisionsOf(text).length === 0)
      violations.add('a file is whole and of one revision', `${dest} is ${text ?? 'removed'}`);
    else {
      const detail = `${dest} is ${text ?? 'removed'}, after it was of revision ${history.floor}`;
      violations.add('only a rollback takes a file back', detail);
    }
    if (isMoving || text === undefined) return;
    if (treatment === undefined) violations.add('only declared files are written', dest);
    else if (treatment.file.hasCheck && !history.checked.has(text))
      violations.add('a file passes its check before it is written', `${dest} is ${text}`);
    if (treatment?.program.verifies === true) history.writtenAtMs.set(text, clock.monotonicMs());
  }

  /** Something has happened after which confetd may roll files back. */
  onFailure(): void {
    this.#failedAtMs = this.#world.clock.monotonicMs();
  }

  onChecked(file: ManagedFile, text: Text): void {
    this.#historyOf(file).checked.add(text);
  }

  onVerified(file: ManagedFile, text: Text): void {
    this.#historyOf(file).verified.add(text);
  }

  /** Whether confetd has put the content in place, and has yet to see it pass the verification. */
  isUnverified(file: ManagedFile): boolean {
    const { writtenAtMs, verified } = this.#historyOf(file);
    return (
      (writtenAtMs.get(file.text) ?? Number.NEGATIVE_INFINITY) > file.movedAtMs && !verified.has(file.text)
    );
  }

  #historyOf(file: ManagedFile): FileHistory {
    const history = this.#histories.get(file) ?? new FileHistory();
    this.#histories.set(file, history);
    return history;
  }
}
