import * as v from 'valibot';
import { type ChangeBatch, inSubtrees, type Snapshot } from '../../../backends/index.ts';
import { Mutex, messageOf, type StateFileName } from '../../../lib/index.ts';
import type { Clock, Log } from '../../../lib/io/index.ts';
import type { Resource } from '../../confdir/index.ts';
import type { StateDirectory } from '../../disk/index.ts';
import { type KeyReaders, LeaseGuard, type Outage } from '../../key-loss/index.ts';

/** Name of the file in the state directory. */
const STATE_FILE: StateFileName = 'retained-keys';

const OutagesSchema = v.array(
  v.object({
    origin: v.string(),
    directory: v.string(),
    pairs: v.array(v.object({ key: v.string(), value: v.string(), modRevision: v.number() })),
    dests: v.pipe(
      v.array(v.string()),
      v.transform((dests) => new Set(dests)),
    ),
  }),
);

export interface KeyRetentionDeps {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly log: Log;
  readonly readers: KeyReaders;
  /** Called with the files that may see other keys than before. */
  readonly onChange: (dests: ReadonlySet<string>) => void;
}

type TextFiles = Pick<StateDirectory, 'readText' | 'saveText'>;

/** Runs the {@link LeaseGuard}, and saves its outages, so that a restart during one doesn't empty the files after all. */
export class KeyRetention {
  readonly #deps: KeyRetentionDeps;
  readonly #saving = new Mutex();
  #guard: LeaseGuard;
  #state: TextFiles | undefined;
  #saved: readonly Outage[] | undefined;

  constructor(deps: KeyRetentionDeps) {
    this.#deps = deps;
    this.#guard = new LeaseGuard(deps.readers);
  }

  /** The files that keep expired keys. */
  get dests(): ReadonlySet<string> {
    return destsOf(this.outages);
  }

  get outages(): readonly Outage[] {
    return this.#guard.outages;
  }

  /** Loads the outages of the previous process. Must precede the first snapshot. */
  async open(state: TextFiles): Promise<void> {
    const { readers, log } = this.#deps;
    this.#state = state;
    try {
      this.#guard = new LeaseGuard(
        readers,
        v.parse(OutagesSchema, JSON.parse((await state.readText(STATE_FILE)) ?? '[]')),
      );
    } catch {
      // The error may quote a value.
      log.warn({}, 'the list of expired keys that files have kept is damaged: none is kept');
    }
  }

  load(snapshot: Snapshot): void {
    this.#update(() => this.#guard.load(snapshot));
  }

  apply(batch: ChangeBatch): void {
    this.#update(() => this.#guard.apply(batch, this.#deps.clock.wallMs()));
  }

  accept(dests: ReadonlySet<string>): void {
    this.#update(() => this.#guard.release((dest) => dests.has(dest)));
  }

  /** Drops what these new or edited resources don't name in `keep_expired`. */
  restrictTo(resources: readonly Resource[]): void {
    if (this.outages.length === 0) return;
    const named = new Map(resources.map(({ dest, keepExpired }) => [dest, keepExpired]));
    this.#update(() =>
      this.#guard.release((dest, directory) => !inSubtrees(named.get(dest) ?? [''], directory)),
    );
  }

  /** See {@link LeaseGuard.recheck}. Returns the files that may see other keys than before. */
  recheck(rendered: readonly string[]): ReadonlySet<string> {
    return this.#update(() => this.#guard.recheck(rendered));
  }

  /** Resolves when all changes so far are saved, or have failed to be. */
  idle(): Promise<void> {
    return this.#saving.idle();
  }

  #update(change: () => void): ReadonlySet<string> {
    const before = this.outages;
    change();
    const after = this.outages;
    if (after === before) return new Set();
    void this.#saving.run(() => this.#save());
    const changed = [
      ...before.filter((one) => !after.includes(one)),
      ...after.filter((one) => !before.includes(one)),
    ];
    const dests = destsOf(changed);
    this.#deps.onChange(dests);
    return dests;
  }

  async #save(): Promise<void> {
    const { outages } = this;
    if (outages === this.#saved) return;
    try {
      await this.#state?.saveText(
        STATE_FILE,
        JSON.stringify(outages.map((one) => ({ ...one, dests: [...one.dests] }))),
      );
      this.#saved = outages;
    } catch (error) {
      this.#deps.log.warn({ error: messageOf(error) }, "the expired keys that files keep can't be saved");
    }
  }
}

function destsOf(outages: readonly Outage[]): ReadonlySet<string> {
  return new Set(outages.flatMap(({ dests }) => [...dests]));
}
