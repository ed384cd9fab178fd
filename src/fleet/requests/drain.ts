import { parseServerAddress } from '../../lib/index.js';
import { type Clock, sleep, withTimeout } from '../../lib/io/index.js';
import type { DrainQuery, HostDrainState } from '../../render/index.js';
import { truncateMiddle } from '../hosts/bounds.js';
import { awaitRequest, type RequestedRenderer } from './handlers.js';
import type { FleetAnswer } from './records.js';
import type { ProgressHandler } from './responder.js';

export interface DrainedRenderer extends RequestedRenderer {
  drainState(query: DrainQuery): Promise<HostDrainState>;
}

/** The pause between two observations, unless they take longer than that. */
const POLL_MS = 100;
/** The minimum time between two pending answers. */
const PROGRESS_MS = 1_000;

/** Waits until the host has applied a change, and then until its load balancers are done with the servers. */
export function drainHandler(renderer: DrainedRenderer, clock: Clock): ProgressHandler<'drain'> {
  return async (request, revision, signal, progress) => {
    let applied = await awaitRequest(renderer, request, revision, PROGRESS_MS);
    if (applied === undefined) await progress({ state: 'pending', reason: "the change isn't applied yet" });
    while (applied === undefined && !signal.aborted) {
      await sleep(clock, POLL_MS, signal);
      applied = await awaitRequest(renderer, request, revision);
    }
    if (applied === undefined) return undefined;
    if (applied.state !== 'up_to_date') return { state: 'unapplied', applied };

    const addresses = request.addresses.flatMap((text) => parseServerAddress(text) ?? []);
    const query = { addresses, keys: request.change?.keys ?? [] };
    let told = { reason: '', atMs: Number.NEGATIVE_INFINITY };
    while (!signal.aborted) {
      const startMs = clock.monotonicMs();
      const observation = renderer.drainState(query);
      // Until a single member has answered, the command doesn't know that there is a host to wait for.
      if (told.reason === '' && (await withTimeout(clock, PROGRESS_MS, observation)) === undefined)
        await progress({ state: 'pending', reason: 'its connections are being counted' });
      const found = await observation;
      const reason = 'reason' in found ? truncateMiddle(found.reason ?? '') : '';
      const answer: FleetAnswer<'drain'> = { ...found, ...(reason && { reason }), applied };
      if (answer.state !== 'pending') return answer;
      const endMs = clock.monotonicMs();
      if (reason !== told.reason && endMs - told.atMs >= PROGRESS_MS) {
        await progress(answer);
        told = { reason, atMs: endMs };
      }
      await sleep(clock, Math.max(POLL_MS, endMs - startMs), signal);
    }
    return undefined;
  };
}
