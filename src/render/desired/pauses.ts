import * as v from 'valibot';
import { ConfetdError, Mutex, messageOf, type StateFileName } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import { isRecord, parseJson } from '../../lib/text/index.ts';
import type { StateDirectory } from '../disk/index.ts';
import { type Pause, paused } from './guards.ts';

/** Name of the file in the state directory. */
const STATE_FILE: StateFileName = 'pauses';
/** Maximum number of pauses; more are a mistake. */
const MAX_PAUSES = 10_000;
/** The wall clock may jump, so expired pauses are checked for at least this often. */
const MAX_DELAY_MS = 3_600_000;
/** No pause ends later, so that its end can be shown as a date. */
const LATEST_END_MS = Date.UTC(9999, 11, 31);
/** In the file, the key of the pause of everything. */
const SAVED_ALL = '';

const TimeSchema = v.pipe(v.number(), v.minValue(0), v.maxValue(LATEST_END_MS));
const PauseSchema = v.object({ author: v.string(), at: TimeSchema, until: TimeSchema });

export interface PausesDeps {
  readonly directory: StateDirectory;
  readonly clock: Clock;
  readonly log: Log;
  readonly isDryRun?: boolean;
}

/** The files and hooks that an operator has paused. Pauses survive restarts, since an incident may outlast one. */
export class Pauses {
  readonly #deps: PausesDeps;
  /** By the path of the file, or the ID of the hook. The pause of everything has the key undefined. */
  #pauses = new Map<string | undefined, Pause>();
  #onChange = (): void => {};
  readonly #saving = new Mutex();

  constructor(deps: PausesDeps) {
    this.#deps = deps;
  }

  /** Loads the pauses of earlier processes. Whatever can't be read is paused, since an operator may have edited it by hand. */
  async load(): Promise<void> {
    const { directory, log, isDryRun } = this.#deps;
    const path = directory.pathOf(STATE_FILE);
    let text: string | undefined;
    try {
      text = await directory.readText(STATE_FILE, 'fail');
      const saved = parseJson(text ?? '{}');
      if (!isRecord(saved)) throw new Error('it is damaged');
      for (const [key, pause] of Object.entries(saved).slice(0, MAX_PAUSES)) {
        const dest = key === SAVED_ALL ? undefined : key;
        const isValid = v.is(PauseSchema, pause);
        this.#pauses.set(dest, isValid ? pause : { author: '', at: 0, until: 0 });
        if (!isValid)
          log.warn(
            { path },
            `the pause of ${dest ?? 'all files'} in ${path} can't be read: it lasts until you resume it`,
          );
      }
    } catch (error) {
      const problem = `${path} can't be read`;
      // A preview may run under another account than the daemon, which can read the file.
      if (isDryRun && text === undefined)
        return log.warn({ path }, `${problem}, so pauses aren't shown: ${messageOf(error)}`);
      this.#pauses.set(undefined, { author: `confetd, because ${problem}`, at: 0, until: 0 });
      log.warn(
        { path },
        `${problem}, so all files and hooks are paused: ${messageOf(error)}; run \`confetctl resume\`, or without a daemon, remove the file`,
      );
    }
  }

  /** Sets the listener that is called when a pause has begun or ended. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  /** The pause of a destination; undefined if it isn't paused. */
  reason(dest: string): ReturnType<typeof paused> {
    return paused({
      own: this.#pauses.get(dest),
      all: this.#pauses.get(undefined),
      nowMs: this.#deps.clock.wallMs(),
    });
  }

  /**
   * Pauses `dest`, or all destinations if it is undefined. With `forMs` 0, the pause lasts until it is resumed. Fails with
   * `data_dir`, or without a state directory, with `failed_precondition`.
   */
  async pause(dest: string | undefined, forMs: number, author: string): Promise<void> {
    if (this.#deps.directory.path === undefined)
      throw new ConfetdError(
        'failed_precondition',
        'nothing was paused, because confetd has no state directory, so that a restart would end the pause: start it with --state-dir and a writable directory, or stop it while you edit',
      );
    const at = this.#deps.clock.wallMs();
    const until = forMs === 0 ? 0 : Math.min(at + forMs, LATEST_END_MS);
    await this.#change('paused', (pauses) => pauses.set(dest, { author, at, until }));
  }

  /** Whether `dest` has a pause of its own, or for undefined, whether there is any. */
  has(dest: string | undefined): boolean {
    return dest === undefined ? this.#pauses.size > 0 : this.#pauses.has(dest);
  }

  /** Resumes `dest`; undefined ends all pauses, including those of single destinations. Fails with `data_dir`. */
  resume(dest: string | undefined): Promise<void> {
    return this.#change('resumed', (pauses) => (dest === undefined ? pauses.clear() : pauses.delete(dest)));
  }

  /** Milliseconds until `expire` should be called; undefined if no pause ends by itself. */
  get nextExpiryMs(): number | undefined {
    const ends = [...this.#pauses.values()].map(({ until }) => until).filter((until) => until !== 0);
    if (ends.length === 0) return undefined;
    return Math.min(MAX_DELAY_MS, Math.max(1, Math.min(...ends) - this.#deps.clock.wallMs()));
  }

  /** Removes expired pauses. Returns false if there were none. */
  expire(): boolean {
    const { clock, log } = this.#deps;
    const nowMs = clock.wallMs();
    const before = this.#pauses.size;
    for (const [dest, { until }] of this.#pauses)
      if (until !== 0 && until <= nowMs) this.#pauses.delete(dest);
    if (this.#pauses.size === before) return false;
    this.#onChange();
    // If a restart restores the pause, it expires again.
    this.#saving
      .run(() => this.#save(this.#pauses))
      .catch((error: unknown) =>
        log.warn({ error: messageOf(error) }, 'the end of a pause could not be saved'),
      );
    return true;
  }

  /** Resolves when all changes so far are saved, or have failed to be. */
  idle(): Promise<void> {
    return this.#saving.idle();
  }

  /** A change takes effect only once it is saved. */
  #change(
    what: 'paused' | 'resumed',
    change: (pauses: Map<string | undefined, Pause>) => unknown,
  ): Promise<void> {
    return this.#saving.run(async () => {
      const next = new Map(this.#pauses);
      change(next);
      try {
        await this.#save(next);
      } catch (cause) {
        // The file may have been replaced, with only the sync failing. If this write fails too, the refused change may
        // take effect at the next start.
        await this.#save(this.#pauses).catch(() => undefined);
        const message = `nothing was ${what}, because the state directory can't be written: ${messageOf(cause)}`;
        throw new ConfetdError('data_dir', message, { cause });
      }
      this.#pauses = next;
      this.#onChange();
    });
  }

  /** Without any pause, the file is removed rather than written, so that the last pause can be ended on a full disk. */
  async #save(pauses: ReadonlyMap<string | undefined, Pause>): Promise<void> {
    const { directory } = this.#deps;
    const saved = Object.fromEntries([...pauses].map(([dest, pause]) => [dest ?? SAVED_ALL, pause]));
    if (pauses.size > 0) return directory.saveText(STATE_FILE, JSON.stringify(saved));
    await directory.remove(STATE_FILE);
    await directory.sync();
  }
}
