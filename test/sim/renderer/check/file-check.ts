import { hasDefect, parse } from '../content.ts';
import type { Writer } from '../disk.ts';
import { LOOK_MS } from '../files.ts';
import type { ManagedFile, Text } from '../managed-file.ts';
import type { World } from '../world.ts';

/** A file may be replaced this long after the swap of another one in its batch has failed. */
const SWAP_MS = 1_000;

class FileHistory {
  /** The oldest revision that a new render may be of. */
  floor = 1;
  /** What a rollback may restore: the contents that confetd has replaced since the program last had the one in place. */
  readonly previous = new Set<Text>();
  /** When the last of them was replaced. */
  replacedAtMs = 0;
  /** What confetd has written last, and what that has replaced. */
  own: Text;
  replaced: Text;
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
  /** The contents that an edit hides from a running verification, and from one that has just ended. */
  readonly #hidden = new Map<ManagedFile, Text>();
  readonly #undoneBy = new Map<ManagedFile, { readonly own: Text; readonly untilMs: number }>();
  #failedAtMs = Number.NEGATIVE_INFINITY;

  constructor(world: World) {
    this.#world = world;
  }

  /** Returns whether it may be a rollback. */
  onWrite(file: ManagedFile, before: Text, writer: Writer): boolean {
    const history = this.#historyOf(file);
    const { text } = file;
    if (writer === 'hand' || (writer === 'fault' && text !== undefined && parse(text) === undefined)) {
      const isUndone = text !== undefined && text === history.own && !file.isItem;
      if (!isUndone) history.foreign.add(text);
      // Whoever puts an earlier content back answers for it. So does one whose edit has left a rollback nothing to do.
      if (text !== history.own || before === history.replaced) history.writtenAtMs.delete(text);
      file.editedAtMs = this.#world.clock.monotonicMs();
      // If confetd is about to replace the file, it may have read either.
      history.previous.add(before).add(text);
      const { own, untilMs = -1 } = this.#undoneBy.get(file) ?? {};
      if (text === own && file.editedAtMs <= untilMs) this.#assumeVerified(file, text);
    }
    file.isForeign = history.foreign.has(text);
    if (writer !== 'confetd') return false;
    history.own = text;
    history.replaced = before;
    this.#world.count('files written');
    file.writtenAtMs = this.#world.clock.monotonicMs();
    const hasFailed = this.#failedAtMs >= history.replacedAtMs - SWAP_MS;
    if (hasFailed && history.previous.has(text)) {
      this.#world.count('rollbacks');
      // It may also be a new render of keys that have their earlier values again.
      if (file.revisionsOf(text, history.floor).length > 0) history.previous.add(before);
      return true;
    }
    history.foreign.delete(text);
    file.isForeign = false;
    this.#checkRender(file, history);
    const isFinal = before === file.loaded && !hasFailed;
    if (isFinal && !history.foreign.has(before)) history.previous.clear();
    history.previous.add(before);
    history.replacedAtMs = this.#world.clock.monotonicMs();
    return false;
  }

  #checkRender(file: ManagedFile, history: FileHistory): void {
    const world = this.#world;
    const { dest, text, treatment, isMoving } = file;
    const detail = `${dest} is ${text ?? 'removed'}`;
    const [revision] = file.revisionsOf(text, history.floor);
    const isWhole = revision !== undefined || file.revisionsOf(text).length > 0;
    world.check('a file is whole and of one revision', isWhole, detail);
    const back = `${detail}, after it was of revision ${history.floor}`;
    world.check('only a rollback takes a file back', revision !== undefined, back);
    history.floor = revision ?? history.floor;
    if (text === undefined) return;
    const exemptions = { 'an edit of conf.d is taking effect': isMoving };
    world.check('only declared files are written', treatment !== undefined, dest, exemptions);
    if (treatment?.file.hasCheck === true)
      world.check(
        'a file passes its check before it is written',
        history.checked.has(text),
        detail,
        exemptions,
      );
    if (treatment?.program.verifies === true && !isMoving)
      history.writtenAtMs.set(text, world.clock.monotonicMs());
  }

  /** Something has happened after which confetd may roll files back. */
  onFailure(): void {
    this.#failedAtMs = this.#world.clock.monotonicMs();
  }

  /** What confetd has written last. */
  ownTextOf(file: ManagedFile): Text {
    return this.#historyOf(file).own;
  }

  /** A process without a state directory begins. It can't tell what an earlier one has written from any other file. */
  onStartWithoutState(): void {
    for (const [file, { writtenAtMs }] of this.#histories) {
      if (this.isUnverified(file)) this.#world.exempt('without a state directory, earlier runs are unknown');
      writtenAtMs.clear();
    }
  }

  onChecked(file: ManagedFile, text: Text): void {
    this.#historyOf(file).checked.add(text);
  }

  /** A verification reads the file. See `DriftTracker`: an edit made and undone within one isn't seen. */
  onVerifying(file: ManagedFile): void {
    const history = this.#historyOf(file);
    if (file.text !== history.own) this.#hidden.set(file, history.own);
  }

  /** A verification has ended. */
  onVerificationEnd(files: readonly ManagedFile[]): void {
    for (const file of files.filter((one) => this.#hidden.has(one))) {
      const own = this.#hidden.get(file);
      this.#hidden.delete(file);
      // confetd needs a moment to look at the file again.
      this.#undoneBy.set(file, { own, untilMs: this.#world.clock.monotonicMs() + LOOK_MS });
      if (file.text === own) this.#assumeVerified(file, own);
    }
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

  /** Whether the content fails the verification that the file has always had, whoever has written it. */
  isBroken(file: ManagedFile): boolean {
    const { text, treatment, movedAtMs } = file;
    const mustPass = treatment?.program.verifies === true && movedAtMs < 0;
    return mustPass && hasDefect(text, '!verify') && !this.#historyOf(file).verified.has(text);
  }

  #assumeVerified(file: ManagedFile, text: Text): void {
    const { verified } = this.#historyOf(file);
    if (!verified.has(text)) this.#world.exempt('an edit that is undone within a check is not seen');
    verified.add(text);
  }

  #historyOf(file: ManagedFile): FileHistory {
    const history = this.#histories.get(file) ?? new FileHistory();
    this.#histories.set(file, history);
    return history;
  }
}
