import { STATE_DIRECTORY } from '../host.js';
import type { ManagedFile } from '../managed-file.js';
import type { Program } from '../program.js';
import type { World } from '../world.js';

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
  /** Files that a program has loaded without confetd since the last reload. */
  readonly #seen = new Set<ManagedFile>();
  /** Programs whose `[[group]]` has got new files, and that haven't loaded it in one revision since. */
  readonly #disturbed = new Set<string>();
  /** Programs whose reload in progress has the group in one revision. It may still be rolled back. */
  readonly #reunited = new Set<string>();
  /** The reload of a paused file stays due, even if the program loads it with another one. */
  #mayHavePauses = false;
  /** Services that have rejected their last reload. They may have loaded the files all the same. */
  readonly #rejections = new Map<string, 'rejected' | 'restored'>();
  readonly #endedAtMs = new Map<Program, number>();

  constructor(world: World) {
    this.#world = world;
  }

  /** A reload begins. The returned function ends it. */
  begin(program: Program): (ok: boolean) => void {
    if (this.#reloading.has(program)) this.#world.violations.add('one reload at a time', program.name);
    this.#reloading.add(program);
    this.#rejections.delete(program.name);
    if (this.#excused.delete(program)) this.#makingUp.add(program);
    if (this.#retried.delete(program)) this.#excused.add(program);
    return (ok) => {
      this.#reloading.delete(program);
      this.#makingUp.delete(program);
      this.#endedAtMs.set(program, this.#world.clock.monotonicMs());
      if (!ok) this.#excused.add(program);
      if (this.#reunited.delete(program.name) && ok) this.#disturbed.delete(program.name);
    };
  }

  /** The program is about to read these files. */
  onReload(program: Program, files: readonly ManagedFile[]): void {
    const { violations, checks, destinations } = this.#world;
    this.#world.count('reloads');
    for (const file of files) {
      this.#seen.delete(file);
      if (!file.isMoving && checks.files.isUnverified(file))
        violations.add('only verified content is loaded', `${program.name} gets ${file.dest}: ${file.text}`);
    }
    if (destinations.some(({ isMoving }) => isMoving)) return;
    const isInDoubt = this.#mayHavePauses || this.#excused.has(program) || this.#makingUp.has(program);
    // Keys may come to match an edit by hand, and confetd can't know whether the program has loaded that edit.
    const hasMatchingEdit = files.some((file) => file.isForeign && file.revisionsOf(file.text).length > 0);
    if (
      !isInDoubt &&
      !hasMatchingEdit &&
      files.every(({ text, loaded, isNotInForce }) => text === loaded && !isNotInForce)
    )
      violations.add('a reload has a cause', `${program.name} already has all of its files`);
    this.#checkGroup(program, files);
  }

  #checkGroup({ name }: Program, files: readonly ManagedFile[]): void {
    const grouped = files.filter(({ treatment }) => treatment?.file.isGrouped);
    if (grouped.length === 0 || grouped.some(({ isForeign }) => isForeign)) return;
    // If the record of a deleted item was unreadable, its file stays until the next start.
    const mayKeepItems = this.#world.diskFaults.unreadable.has(STATE_DIRECTORY);
    const [first = [], ...others] = grouped.map((file) => [
      ...file.revisionsOf(file.text),
      ...(mayKeepItems ? file.revisionsOf(undefined) : []),
    ]);
    if (first.some((revision) => others.every((revisions) => revisions.includes(revision))))
      this.#reunited.add(name);
    else if (!this.#disturbed.has(name) && grouped.some(({ text }) => text !== undefined)) {
      const texts = grouped.map(({ dest, text }) => text ?? `no ${dest}`);
      this.#world.violations.add('a group is reloaded in one revision', texts.join(' | '));
    }
  }

  /** A service has been notified, and has rejected its files. */
  onRejected({ name }: Program): void {
    this.#rejections.set(name, 'rejected');
  }

  /** `isDrift`: somebody else has changed the file, or confetd is repairing that. */
  onWrite(file: ManagedFile, isDrift: boolean, isRollback: boolean): void {
    const name = file.treatment?.program.name;
    if (file.mayLackReloads) file.load(file.text);
    // confetd can't know that somebody has started the program on a file that it then rolls back. A retry can look like a
    // rollback too, so the rollback that follows it has to undo this assumption.
    if (!isRollback) this.#seen.delete(file);
    else if (this.#seen.has(file)) file.load(file.text);
    if (name === undefined) return;
    if (isDrift) this.excuse(this.#world.program(name));
    else this.#checkRollback(name, isRollback);
  }

  #checkRollback(name: string, isRollback: boolean): void {
    const { destinations, violations } = this.#world;
    const state = this.#rejections.get(name);
    if (state === undefined) return;
    this.#rejections.delete(name);
    if (this.#mayHavePauses || destinations.some(({ isMoving }) => isMoving)) return;
    if (isRollback) this.#rejections.set(name, 'restored');
    else if (state === 'restored')
      violations.add('a rollback is reloaded', `${name} gets the next change first`);
  }

  /** The program has been started by hand. */
  onManualStart(program: Program): void {
    for (const file of program.files()) this.#seen.add(file);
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
  onUnreadable({ treatment }: ManagedFile): void {
    if (treatment === undefined) return;
    const program = this.#world.program(treatment.program.name);
    this.excuse(program);
    this.#retried.add(program);
  }

  onPause(): void {
    this.#mayHavePauses = true;
  }

  hasReloadedSince(program: Program, sinceMs: number): boolean {
    return this.#reloading.has(program) || (this.#endedAtMs.get(program) ?? -1) >= sinceMs;
  }

  /** Allows the next reload, even if no file has changed. */
  excuse(program: Program): void {
    this.#excused.add(program);
  }

  excuseAll(): void {
    for (const program of this.#world.programs) this.excuse(program);
  }

  /** Files have joined a `[[group]]`, which may not get to a common revision at once. */
  disturbGroup(name: string): void {
    this.#disturbed.add(name);
    this.#reunited.delete(name);
  }
}
