import type { Confd, Destination, FileConfig, ProgramConfig } from './confd.ts';
import { NONE, parse, SHARED_KEY } from './content.ts';
import type { Writer } from './disk.ts';
import { STATE_DIRECTORY } from './host.ts';
import type { Process } from './process.ts';
import type { Program } from './program.ts';
import type { SimulatedService } from './service.ts';
import type { World } from './world.ts';

/** The content of a file; undefined if there is none. */
export type Text = string | undefined;

/** The part of conf.d that decides how a file must be treated. */
export interface Treatment {
  readonly program: ProgramConfig;
  readonly file: FileConfig;
}

/** What is really the case with one destination, whatever the renderer believes. */
export class ManagedFile implements Destination {
  readonly dest: string;
  readonly name: string;
  readonly key: string;
  readonly isItem: boolean;
  /** What is on the disk. */
  text: Text;
  lastWriter: Writer | undefined;
  /** Whether confetd doesn't know it as its own: it was edited, torn or left behind. */
  isForeign = false;
  /** When somebody else last wrote to it, or it was torn. */
  editedAtMs = Number.NEGATIVE_INFINITY;
  /** When confetd last changed it. */
  writtenAtMs = Number.NEGATIVE_INFINITY;
  /** When the last activation began that a service has accepted for it. */
  activatedAtMs = Number.NEGATIVE_INFINITY;
  /** When confetd last began to look at it with a call that hangs. */
  hungAtMs = Number.NEGATIVE_INFINITY;
  /** The version of its template that confetd has last run for it, and the process that did. */
  lastRender: { readonly version: number; readonly process: Process | undefined } | undefined;
  /** The files that confetd has last verified together with it. conf.d may have separated them since. */
  verifiedWith: readonly ManagedFile[] = [];
  /** What its program runs with. */
  loaded: Text;
  /** What confetd may take for loaded instead, because of a limit in guarantees.md or known-limits.md. */
  readonly believed = new Set<Text>();
  /** Everything that its program has ever run with. */
  readonly everLoaded = new Set<Text>();
  /** Contents of confetd that somebody else has replaced, while the file had a plain `reload_cmd`. */
  readonly editedAway = new Set<Text>();
  /** The last reload was skipped or has no proof, and confetd was told so. */
  isUnproven = false;
  /** Its service has ignored a reload of it since the last one that it took, and confetd was told so. */
  isRestartRequired = false;
  /** Undefined if conf.d doesn't declare it. */
  treatment: Treatment | undefined;
  /** Whether the renderer may still be using an earlier treatment. */
  isMoving = false;
  /** Whether one of the treatments that it may be using asks for no reload. */
  mayLackReloads: boolean;
  /** When its treatment was last changed, or may have taken effect. */
  movedAtMs = Number.NEGATIVE_INFINITY;
  /** The program whose `[[group]]` it has been in. */
  #formerGroup: string | undefined;
  readonly #world: World;

  constructor(world: World, { dest, name, key, isItem }: Destination, confd: Confd) {
    this.#world = world;
    this.dest = dest;
    this.name = name;
    this.key = key;
    this.isItem = isItem;
    this.treatment = treatmentIn(confd, name);
    this.mayLackReloads = !hasReloads(this.treatment);
  }

  get program(): Program | undefined {
    return this.treatment && this.#world.program(this.treatment.program.name);
  }

  get service(): SimulatedService | undefined {
    const { program } = this.treatment ?? {};
    return program?.kind === 'service' ? this.#world.service(program.name) : undefined;
  }

  /** Whether the renderer may have used an earlier treatment at some time from `sinceMs` on. */
  hasMovedSince(sinceMs: number): boolean {
    return this.isMoving || this.movedAtMs >= sinceMs;
  }

  /** See "Limits" in life-of-a-file.md: the file of a deleted item stays if the running process has no record of it. */
  get mayBeLeft(): boolean {
    const { process, hasState } = this.#world.host;
    if (!this.isItem || process === undefined || this.writtenAtMs > process.startedAtMs) return false;
    return !hasState || process.unreadable.has(STATE_DIRECTORY);
  }

  /** Whether the file has left conf.d, and another may have its place in a `[[group]]`, as after an edit of its `dest`. */
  get mayHaveSuccessor(): boolean {
    return (
      this.treatment === undefined &&
      this.#world.confd.files.some(({ program, isGrouped }) => isGrouped && program === this.#formerGroup)
    );
  }

  /** `isHidden`: nothing shows confetd that this has happened. */
  load(text: Text, isHidden = false): void {
    if (isHidden) this.believed.add(this.loaded);
    else this.believed.clear();
    this.loaded = text;
    this.isRestartRequired = false;
    this.everLoaded.add(text);
  }

  /** The revisions, from `from` on, at which the keys render to this text. */
  revisionsOf(text: Text, from = 1): readonly number[] {
    const { keys } = this.#world;
    const rendered = parse(text);
    const revisions: number[] = [];
    for (let revision = from; revision <= keys.revision; revision++) {
      const own = keys.value(this.key, revision);
      const matches =
        rendered === undefined
          ? text === undefined && this.isItem && own === undefined
          : rendered.own === (own ?? NONE) &&
            [NONE, keys.value(SHARED_KEY, revision)].includes(rendered.shared);
      if (matches) revisions.push(revision);
    }
    return revisions;
  }

  /** Takes note of an edit of conf.d. */
  configure(confd: Confd): void {
    const [before, after] = [this.treatment, treatmentIn(confd, this.name)];
    // The resources of a `[[group]]` are numbered, so any edit may rename a `for_each`.
    const mayBeRenamed = this.isItem && after?.file.isGrouped === true;
    if (before?.file === after?.file && before?.program === after?.program && !mayBeRenamed) return;
    // Nobody expects a new program to be reloaded for a file that hasn't changed.
    this.mayLackReloads ||= !hasReloads(after);
    if (this.mayLackReloads || this.isUnproven) this.load(this.text);
    if (before?.file.isGrouped === true) this.#formerGroup = before.program.name;
    this.treatment = after;
    this.isMoving = true;
    this.movedAtMs = this.#world.clock.monotonicMs();
  }

  /** The renderer has finished all that it began under earlier versions of conf.d. */
  endMove(): void {
    if (!this.isMoving) return;
    this.isMoving = false;
    // A `for_each` doesn't remove the files that were made under another name.
    if (this.isItem && this.text !== undefined && this.#world.keys.value(this.key) === undefined)
      this.isForeign = true;
    this.movedAtMs = this.#world.clock.monotonicMs();
    this.mayLackReloads = !hasReloads(this.treatment);
    if (this.isUnproven) this.load(this.text);
    // The previous service may have finished a reload during the move. A program without reloads reads the disk.
    else if (this.mayLackReloads && this.loaded !== this.text) this.load(this.text, true);
  }
}

function hasReloads(treatment: Treatment | undefined): boolean {
  return treatment !== undefined && treatment.program.kind !== 'none';
}

function treatmentIn({ files, programs }: Confd, name: string): Treatment | undefined {
  const file = files.find((one) => one.name === name);
  const program = programs.find((one) => one.name === file?.program);
  return file && program && { file, program };
}
