import { REREAD_GAP_MS } from '../../backends/index.ts';
import { coalesced, mapConcurrently } from '../../lib/index.ts';
import { sleep } from '../../lib/io/index.ts';
import { asksDns, fetchLookup, isSameOutcome, type Lookup } from '../../templates/index.ts';
import { type FileRendererDeps, LOOKUP_TIMEOUT_MS } from './file/file-renderer.ts';
import type { ManagedFile } from './file/managed-file.ts';

/** Number of lookups at the same time, and of files whose lookups are handled in one iteration of the event loop. */
const CONCURRENCY = 32;
const SLICE = 256;

export interface LookupPollerDeps
  extends Pick<FileRendererDeps, 'clock' | 'resolver' | 'lastAnswers' | 'stopping'> {
  readonly files: Iterable<ManagedFile>;
  /** Gets the files that may lack the present result of a lookup. */
  readonly onOutdated: (files: readonly ManagedFile[]) => void;
}

type Filter = (lookup: Lookup) => boolean;
const ANY: Filter = () => true;

/**
 * Repeats the lookups of templates, whose changes nothing reports. A lookup is made once for all files that use it, and
 * no template runs unless a result differs. Callers share a poll that begins after their calls.
 */
export class LookupPoller {
  readonly #deps: LookupPollerDeps;
  /** When `pollAll` may ask DNS again, by Clock.monotonicMs(). */
  #notBeforeMs = 0;
  readonly #share = coalesced((filter: Filter) =>
    this.#poll(filter).catch((error: unknown) => {
      if (!this.#deps.stopping.aborted) throw error;
    }),
  );

  constructor(deps: LookupPollerDeps) {
    this.#deps = deps;
  }

  pollAll(): Promise<void> {
    return this.#share(ANY);
  }

  pollDns(): Promise<void> {
    return this.#share(asksDns);
  }

  async #poll(filter: Filter): Promise<void> {
    const { clock, resolver, lastAnswers, stopping: signal, onOutdated } = this.#deps;
    const options = { timeoutMs: LOOKUP_TIMEOUT_MS, clock, lastAnswers, signal };
    const outdated = new Set<ManagedFile>();
    const delayMs = this.#notBeforeMs - clock.monotonicMs();
    if (filter === ANY && delayMs > 0) await sleep(clock, delayMs, signal);
    const uses = await this.#usesOf(filter);
    await mapConcurrently(uses, CONCURRENCY, async ({ lookup, files }) => {
      const outcome = await fetchLookup(lookup, resolver, options);
      for (const [index, file] of files.entries()) {
        if (index % SLICE === 0) await clock.yield();
        // A resync may have cached the new result already, and still be writing the file. No caller waits for a resync,
        // so the file is reported anyway. Otherwise a wait could succeed before the new result is in place.
        const isUnawaited = file.isDirty && file.pendingRevision === undefined;
        if (isUnawaited || !isSameOutcome(file.renderer.lookups.get(lookup), outcome)) outdated.add(file);
      }
    });
    if (filter === ANY && uses.some(({ lookup }) => asksDns(lookup)))
      this.#notBeforeMs = clock.monotonicMs() + REREAD_GAP_MS;
    // All at once, so that a certificate and its key are written together, and a service is reloaded once.
    if (outdated.size > 0) onOutdated([...outdated]);
  }

  async #usesOf(filter: Filter) {
    const uses = new Map<string, { readonly lookup: Lookup; readonly files: ManagedFile[] }>();
    for (const [index, file] of [...this.#deps.files].filter(hasLookups).entries()) {
      if (index % SLICE === SLICE - 1) await this.#deps.clock.yield();
      for (const lookup of file.renderer.inputs.lookups.filter(filter)) {
        const id = JSON.stringify(lookup);
        uses.getOrInsert(id, { lookup, files: [] }).files.push(file);
      }
    }
    return [...uses.values()];
  }
}

function hasLookups({ resource, renderer }: ManagedFile): boolean {
  return !resource.absent && renderer.inputs.hasLookups;
}

/** Whether the last render of a file has looked up a name. */
export function usesDns(file: ManagedFile): boolean {
  return hasLookups(file) && file.renderer.inputs.lookups.some(asksDns);
}
