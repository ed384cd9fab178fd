import type { Timer } from '../../../src/lib/io/clock.ts';
import { parse } from './content.ts';
import type { Dice } from './dice.ts';
import type { ManagedFile, Text } from './managed-file.ts';
import type { World } from './world.ts';

type Step = 'edit' | 'undo' | 'touch' | 'reload' | 'restart' | 'slow restart' | 'second instance' | 'ask';

const SCRIPTS: readonly (readonly Step[])[] = [
  ['edit'],
  ['edit', 'undo', 'ask'],
  ['edit', 'reload', 'ask'],
  ['edit', 'reload', 'undo', 'ask'],
  ['edit', 'restart', 'undo', 'ask'],
  ['edit', 'ask', 'undo', 'reload'],
  ['touch', 'reload', 'ask'],
  ['reload', 'ask'],
  ['restart', 'ask'],
  ['slow restart', 'ask'],
  ['second instance', 'ask', 'ask'],
];

/**
 * Somebody else on the host, who edits files, undoes edits, reloads or restarts programs, and starts a second instance of a
 * service, all without telling confetd.
 */
export class OtherAdmin {
  readonly #world: World;
  readonly #dice: Dice;
  /** The next step of each script. It runs once `isDue` holds between two operations of confetd, or else by its timer. */
  readonly #waiting = new Set<{ isDue(): boolean; run(): void; readonly timer: Timer }>();
  #edits = 0;

  constructor(world: World) {
    this.#world = world;
    this.#dice = world.fork();
  }

  /** Begins a random script for a file. It may wait for the next swap of `changing`. */
  interfere(file: ManagedFile, changing: ManagedFile): void {
    const { writtenAtMs } = changing;
    const begin = (): void => this.#continue(file, this.#dice.pick(SCRIPTS), file.text);
    if (this.#dice.chance(0.5)) begin();
    else this.#when(() => changing.writtenAtMs > writtenAtMs, 5_000, begin);
  }

  /** Called between any two operations of confetd. */
  onOperation(): void {
    for (const step of this.#waiting) if (step.isDue()) step.run();
  }

  stop(): void {
    for (const { timer } of this.#waiting) timer.cancel();
    this.#waiting.clear();
    for (const service of this.#world.services) service.settle();
  }

  /** Writes or removes a file, even if it has that content already. */
  write(file: ManagedFile, text: Text): void {
    const { disk, checks } = this.#world;
    checks.rates.onStimulus();
    checks.rejections.onInput();
    if (text === file.text) this.#world.trace.add('file', `${file.dest} is touched`);
    checks.reloads.onTouched(file, text);
    checks.files.onFailure();
    // See docs/guarantees.md: a file that is as desired before confetd has applied any counts as loaded.
    if (parse(text) !== undefined && ![...file.everLoaded].some(parse)) file.believed.add(text);
    disk.edit(file.dest, text);
  }

  edit(file: ManagedFile): void {
    this.write(file, this.#dice.chance(0.8) ? `edit-${++this.#edits}` : undefined);
  }

  /** `copy` is what an undo writes, even if confetd has replaced the file since the edit. */
  #continue(file: ManagedFile, [step, ...rest]: readonly Step[], copy: Text): void {
    if (step === undefined) return;
    const dice = this.#dice;
    let operations = dice.below(dice.pick([3, 10, 60]));
    const isSoon = dice.chance(0.7);
    const run = (): void => {
      const { text } = file;
      this.#perform(step, file, copy);
      this.#continue(file, rest, step === 'edit' ? text : copy);
    };
    this.#when(() => isSoon && operations-- === 0, dice.duration(10, isSoon ? 1_000 : 30_000), run);
  }

  #perform(step: Step, file: ManagedFile, copy: Text): void {
    const { host, checks, onError } = this.#world;
    if (step === 'edit' && file.text !== undefined) this.edit(file);
    else if (step === 'undo' && copy !== undefined) this.write(file, copy);
    else if (step === 'touch' && file.text !== undefined) this.write(file, file.text);
    else if (step === 'reload') file.program?.reloadByHand();
    else if (step === 'restart') file.program?.restartByHand();
    else if (step === 'slow restart') file.program?.restartSlowly();
    else if (step === 'second instance') file.program?.startSecondInstance();
    else if (step === 'ask' && host.daemon !== undefined) checks.status.ask(host.daemon).catch(onError);
  }

  #when(isDue: () => boolean, timeoutMs: number, task: () => void): void {
    const run = (): void => {
      this.#waiting.delete(step);
      step.timer.cancel();
      task();
    };
    const step = { isDue, run, timer: this.#world.clock.schedule(timeoutMs, run) };
    this.#waiting.add(step);
  }
}
