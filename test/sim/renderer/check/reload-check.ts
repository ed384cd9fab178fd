import { LOOK_MS } from '../files.ts';
import type { ManagedFile, Text } from '../managed-file.ts';
import type { Program } from '../program.ts';
import type { World } from '../world.ts';

/** Checks each reload that confetd causes. */
export class ReloadCheck {
  readonly #world: World;
  readonly #reloading = new Set<Program>();
  /** Programs of which confetd can't be sure that they have the files in place. */
  readonly #excused = new Set<Program>();
  /** Programs whose reload in progress makes up for such a doubt. */
  readonly #makingUp = new Set<Program>();
  /** Programs whose next reload may have been planned before an operator's retry, which then gets another one. */
  readonly #retried = new Set<Program>();
  /** When somebody else last wrote to each file, and what. */
  readonly #touched = new Map<ManagedFile, { readonly atMs: number; readonly text: Text }>();
  /** Files that were touched, rolled back or unreadable. See "Limits" in life-of-a-file.md: each can cost one reload. */
  readonly #doubtful = new Set<ManagedFile>();
  /** Files that were written to during their last reload, which is therefore repeated. */
  readonly #repeating = new Set<ManagedFile>();
  /** Files that confetd may not have looked at again since such a reload. */
  readonly #justEnded = new Map<ManagedFile, { readonly untilMs: number; readonly hide: () => void }>();
  /** Programs whose `[[group]]` has got new files, and that haven't loaded it in one revision since. */
  readonly #disturbed = new Set<string>();
  /** Programs whose reload in progress has the group in one revision. It may still be rolled back. */
  readonly #reunited = new Set<string>();
  /** The destinations that may be paused, or undefined for all, each with the number of its last pause. */
  readonly #pauses = new Map<string | undefined, number>();
  #pauseCount = 0;
  /** Services that have rejected their last reload. They may have loaded the files all the same. */
  readonly #rejections = new Map<string, 'rejected' | 'restored'>();
  /** When a file of each of those services was last restored. */
  readonly #restoredAtMs = new Map<string, number>();
  readonly #endedAtMs = new Map<Program, number>();

  constructor(world: World) {
    this.#world = world;
  }

  /** A reload begins. The returned function ends it. */
  begin(program: Program): (ok: boolean, isUpdate?: boolean) => void {
    const beganAtMs = this.#world.clock.monotonicMs();
    this.#world.check('one reload at a time', !this.#reloading.has(program), program.name);
    this.#reloading.add(program);
    if (this.#rejections.get(program.name) === 'restored')
      this.#world.check('a rollback is reloaded', true, '');
    this.#rejections.delete(program.name);
    if (this.#excused.delete(program)) this.#makingUp.add(program);
    if (this.#retried.delete(program)) this.#excused.add(program);
    return (ok, isUpdate = false) => {
      for (const file of program.files()) this.#afterReload(file, beganAtMs, ok && !isUpdate);
      this.#reloading.delete(program);
      this.#makingUp.delete(program);
      this.#endedAtMs.set(program, this.#world.clock.monotonicMs());
      // See "Limits" in life-of-a-file.md: the update may have gone to processes that have been replaced since.
      const hasLostBase = isUpdate && Math.max(program.loadedByHandAtMs, program.stateSinceMs) >= beganAtMs;
      if (!ok || hasLostBase) this.#excused.add(program);
      if (this.#reunited.delete(program.name) && ok) this.#disturbed.delete(program.name);
    };
  }

  /** See `DriftTracker` for the edits during a reload that confetd doesn't see. */
  #afterReload(file: ManagedFile, beganAtMs: number, hasLoaded: boolean): void {
    const touchedAtMs = this.#touched.get(file)?.atMs ?? Number.NEGATIVE_INFINITY;
    const isDisturbed = touchedAtMs >= beganAtMs - LOOK_MS;
    const isAccepted = file.program?.kind === 'command' || this.#repeating.has(file);
    const { clock, checks } = this.#world;
    if (isDisturbed) this.#repeating.add(file);
    else if (hasLoaded) this.#repeating.delete(file);
    if (!isDisturbed || !isAccepted) return;
    const { loaded } = file;
    const own = checks.files.ownTextOf(file);
    const hide = (): void => {
      if (file.text === own && file.loaded === loaded) file.believed.add(own);
    };
    hide();
    this.#justEnded.set(file, { untilMs: clock.monotonicMs() + LOOK_MS, hide });
  }

  /**
   * The program is about to read its files. `named` are those that confetd says the reload is for, if it does.
   * `isSequel`: it continues an action with the same cause, as a reload after an update that has failed.
   */
  onReload(program: Program, named: readonly string[], { needsCheck = true, isSequel = false } = {}): void {
    const world = this.#world;
    const files = program.files(named);
    world.count('reloads');
    for (const file of needsCheck ? files.filter(({ treatment }) => treatment?.program.verifies) : []) {
      const detail = `${program.name} gets ${file.dest}: ${file.text}`;
      world.check('only verified content is loaded', !world.checks.files.isUnverified(file), detail, {
        'an edit of conf.d is taking effect': file.isMoving,
      });
    }
    const isMoving = world.destinations.some((file) => file.isMoving);
    for (const { dest, writtenAtMs } of files.filter((file) => file.writtenAtMs >= 0))
      world.check('only durable content is loaded', world.disk.isDurable(dest), dest, {
        'an edit of conf.d is taking effect': isMoving,
        'a file operation has failed': world.diskFaults.mayStall(world.clock.monotonicMs()),
        // An earlier process may have been killed before the sync.
        'confetd was stopped meanwhile': writtenAtMs <= (world.host.process?.startedAtMs ?? 0),
      });
    if (!isSequel) this.#checkCause(program, files, named, isMoving);
    this.#checkGroup(program, files, isMoving);
  }

  #checkCause(
    program: Program,
    files: readonly ManagedFile[],
    named: readonly string[],
    isMoving: boolean,
  ): void {
    const differs =
      program.state !== 'running' ||
      files.some(({ text, loaded, isRestartRequired }) => text !== loaded || isRestartRequired);
    const isExcused = this.#excused.has(program) || this.#makingUp.has(program);
    // Keys may come to match an edit by hand.
    const hasMatchingEdit = files.some((file) => file.isForeign && file.revisionsOf(file.text).length > 0);
    const doubtful = files
      .filter((file) => this.#doubtful.has(file) || this.#world.checks.services.hasOutdatedVerdict(file))
      .filter((file) => named.length === 0 || named.includes(file.dest));
    this.#world.check('a reload has a cause', differs, `${program.name} already has all of its files`, {
      'an edit of conf.d is taking effect': isMoving,
      'a restart, a failure or an operator may cause a reload': isExcused,
      'an edit by hand may have been loaded': hasMatchingEdit,
      'a doubt costs one reload': !differs && doubtful.length > 0,
    });
    if (differs || isMoving || isExcused || hasMatchingEdit) return;
    for (const file of doubtful) this.#doubtful.delete(file);
  }

  #checkGroup({ name }: Program, files: readonly ManagedFile[], isMoving: boolean): void {
    const grouped = files.filter(({ treatment }) => treatment?.file.isGrouped);
    if (grouped.every(({ text }) => text === undefined)) return;
    const isEdited = grouped.some(
      ({ isForeign, editedAtMs, writtenAtMs }) => isForeign || editedAtMs > writtenAtMs,
    );
    const [first = [], ...others] = grouped.map((file) => [
      ...file.revisionsOf(file.text),
      ...(file.mayBeLeft ? file.revisionsOf(undefined) : []),
    ]);
    const isUnited = first.some((revision) => others.every((revisions) => revisions.includes(revision)));
    if (isUnited && !isEdited && !isMoving) this.#reunited.add(name);
    const texts = grouped.map(({ dest, text }) => text ?? `no ${dest}`).join(' | ');
    this.#world.check('a group is reloaded in one revision', isUnited, texts, {
      'an edit of conf.d is taking effect': isMoving,
      'the group has an edit or a new file': isEdited || this.#disturbed.has(name),
    });
  }

  /** A service has been notified, and has rejected its files. */
  onRejected({ name }: Program): void {
    this.#rejections.set(name, 'rejected');
  }

  /** `isDrift`: somebody else has changed the file, or confetd is repairing that. */
  onWrite(file: ManagedFile, isDrift: boolean, isRollback: boolean): void {
    const name = file.treatment?.program.name;
    // An edit shows confetd nothing about what is loaded.
    if (file.mayLackReloads) file.load(file.text, isDrift);
    const { untilMs = -1, hide } = this.#justEnded.get(file) ?? {};
    const nowMs = this.#world.clock.monotonicMs();
    if (nowMs <= untilMs) hide?.();
    if (isRollback) this.#doubtful.add(file);
    if (name === undefined) return;
    const edit = this.#touched.get(file);
    // A rollback puts back what was in place before the swap, even if that was an edit.
    if (isRollback && edit !== undefined && edit.text === file.text) this.disturbGroup(name);
    if (isDrift) this.excuse(this.#world.program(name));
    // What looks like a rollback may be the next attempt with the current keys.
    else if (isRollback && file.revisionsOf(file.text, this.#world.keys.revision).length > 0)
      this.#rejections.delete(name);
    else this.#checkRollback(name, isRollback);
  }

  #checkRollback(name: string, isRollback: boolean): void {
    const { destinations, causes, clock } = this.#world;
    const state = this.#rejections.get(name);
    if (state === undefined) return;
    this.#rejections.delete(name);
    if (isRollback) this.#restoredAtMs.set(name, clock.monotonicMs());
    // A pause may begin before the rollback is complete. Once it has ended, the reload is shared with the next change.
    const isPaused = this.#world
      .program(name)
      .files()
      .some((file) => causes.has('pause', file, this.#restoredAtMs.get(name) ?? clock.monotonicMs()));
    const isMoving = destinations.some((file) => file.isMoving);
    if (isRollback && !isPaused && !isMoving) this.#rejections.set(name, 'restored');
    if (isRollback || state !== 'restored') return;
    this.#world.check('a rollback is reloaded', false, `${name} gets the next change first`, {
      'a pause holds up the reload': isPaused,
      'an edit of conf.d is taking effect': isMoving,
    });
  }

  /** Somebody else is about to write to a file. */
  onTouched(file: ManagedFile, text: Text): void {
    file.editedAtMs = this.#world.clock.monotonicMs();
    this.#touched.set(file, { atMs: file.editedAtMs, text });
    this.#doubtful.add(file);
  }

  /** Somebody else has the program load its files. That alone is no cause for a reload. */
  beforeLoadByHand(program: Program): void {
    // See "Limits" in life-of-a-file.md: it may have undone a runtime update.
    const mayBeUpdating = this.#reloading.has(program) && program.kind === 'service';
    if (!mayBeUpdating && program.files().every((file) => file.text === file.loaded)) return;
    this.excuse(program);
    this.#retried.add(program);
  }

  /** Recovery may repeat a reload. Those of the previous process have ended with it. */
  onStart(): void {
    this.#reloading.clear();
    this.#reunited.clear();
    this.#rejections.clear();
    this.excuseAll();
  }

  onRetry(): void {
    for (const program of this.#world.programs) this.#retried.add(program);
  }

  /** See "Limits" in life-of-a-file.md: a reload proves nothing about a file that couldn't be looked at around it. */
  onUnreadable(file: ManagedFile): void {
    const { program } = file;
    if (program === undefined) return;
    this.#doubtful.add(file);
    this.excuse(program);
    this.#retried.add(program);
  }

  /** See "Limits" in life-of-a-file.md: an item that is found in place and fails its check can cost one reload. */
  onCheckFailed(named: readonly string[]): void {
    const { destinations, host } = this.#world;
    const sinceMs = host.hasState ? 0 : (host.process?.startedAtMs ?? 0);
    for (const file of destinations)
      if (file.isItem && named.includes(file.dest) && file.writtenAtMs < sinceMs) this.#doubtful.add(file);
    // See "Limits" too: an edit that fails its check holds up the reload after a rollback.
    for (const { dest, program, isForeign } of destinations) {
      if (!isForeign || program === undefined || !named.includes(dest)) continue;
      if (this.#rejections.get(program.name) !== 'restored') continue;
      const texts = program.files().map(({ text }) => text);
      if (program.fault === undefined && program.verifies(texts)) continue;
      this.#world.exempt('an edit that stays holds up another file');
      this.#rejections.delete(program.name);
    }
  }

  onPause(dest: string | undefined): void {
    this.#pauses.set(dest, ++this.#pauseCount);
    this.#notePauses();
  }

  /**
   * The reload of a paused file stays due until now, even if the program has loaded it with another one. The returned
   * function says that the end of the pause has been saved.
   */
  onResuming(dest?: string): () => void {
    this.excuseAll();
    this.onRetry();
    const count = this.#pauseCount;
    return () => {
      for (const [paused, number] of this.#pauses)
        if (number <= count && (dest === undefined || dest === paused)) this.#pauses.delete(paused);
      this.#notePauses();
    };
  }

  #mayBePaused({ dest }: ManagedFile): boolean {
    return this.#pauses.has(dest) || this.#pauses.has(undefined);
  }

  #notePauses(): void {
    const { destinations, causes } = this.#world;
    for (const file of destinations) causes.set('pause', file, this.#mayBePaused(file));
  }

  hasReloadedSince(program: Program, sinceMs: number): boolean {
    return (
      this.#reloading.has(program) || (this.#endedAtMs.get(program) ?? Number.NEGATIVE_INFINITY) >= sinceMs
    );
  }

  /** Allows the next reload, even if no file has changed. */
  excuse(program: Program): void {
    this.#excused.add(program);
  }

  excuseAll(): void {
    for (const program of this.#world.programs) this.excuse(program);
  }

  /** Files have joined a `[[group]]`, or an edit has returned to it, so it may not get to a common revision at once. */
  disturbGroup(name: string): void {
    this.#disturbed.add(name);
    this.#reunited.delete(name);
  }
}
