import { Mutex, messageOf } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import type { StateDirectory } from '../disk/index.js';
import type { FileRecord } from '../model/index.js';

/** This file in the state directory exists while an outage is open. */
const STATE_FILE = 'outage';

export interface SourceOutageDeps {
  readonly directory: StateDirectory;
  readonly log: Log;
}

/**
 * While the source is lost, nobody can correct the keys, so an edit by hand may be the only remedy, and isn't repaired. An
 * outage is open from the loss until all files have been looked at after the source's return, also across restarts. The
 * records then say which files have such an edit.
 */
export class SourceOutage {
  readonly #deps: SourceOutageDeps;
  readonly #saving = new Mutex();
  #isTracked = false;
  #isOpen = false;
  #losses = 0;

  constructor(deps: SourceOutageDeps) {
    this.#deps = deps;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Only a daemon calls this. A one-shot run has a source, and repairs every edit. */
  async track(): Promise<void> {
    this.#isTracked = true;
    // If in doubt, an edit is kept.
    const saved = await this.#deps.directory.readText(STATE_FILE).catch(() => '');
    this.#isOpen ||= saved !== undefined;
  }

  /** Whether other content in the file of this record stays, although `on_drift` is "repair". */
  keepsEdit(record: FileRecord): boolean {
    return this.#isTracked && (this.#isOpen || record.hasOutageEdit);
  }

  onLost(): void {
    this.#losses++;
    this.#setOpen(true);
  }

  /** Closes the outage after `look`, unless the source is lost again meanwhile. */
  async closeAfter(look: () => Promise<void>): Promise<void> {
    const losses = this.#losses;
    await look();
    if (losses === this.#losses) this.#setOpen(false);
  }

  /** Resolves when all changes so far are saved, or have failed to be. */
  idle(): Promise<void> {
    return this.#saving.idle();
  }

  #setOpen(isOpen: boolean): void {
    const { directory, log } = this.#deps;
    if (isOpen === this.#isOpen) return;
    this.#isOpen = isOpen;
    this.#saving
      .run(() => (isOpen ? directory.saveText(STATE_FILE, '') : directory.remove(STATE_FILE)))
      .catch((error: unknown) =>
        log.warn({ error: messageOf(error) }, 'the state of the source could not be saved'),
      );
  }
}
