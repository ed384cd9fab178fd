import { parseServerAddress } from '../../lib/index.ts';
import { type Clock, sleep, withTimeout } from '../../lib/io/index.ts';
import { plural, truncatedList } from '../../lib/text/index.ts';
import type { DrainQuery, HostDrainState } from '../../render/index.ts';
import { truncateMiddle } from '../hosts/bounds.ts';
import type { FleetAnswer } from './records.ts';
import type { ProgressHandler } from './responder.ts';
import {
  awaitingChecks,
  awaitRequest,
  isApplied,
  type RequestedRenderer,
  whyServersPending,
} from './wait.ts';

export interface DrainedRenderer extends RequestedRenderer {
  drainState(query: DrainQuery): Promise<HostDrainState>;
}

/** The pause between two observations is as long as the last one took, within these limits. */
const POLL_MS = 100;
const MAX_POLL_MS = 1_000;
/** The minimum time between two pending answers. */
const PROGRESS_MS = 1_000;
/** How long a drain that isn't strict waits for first health checks. By default, HAProxy makes them within 2 s. */
const FIRST_CHECKS_MS = 2_500;
const MAX_NAMED_BACKENDS = 3;

/** Waits until the host's files have a change, and then until its load balancers are done with the servers. */
export function drainHandler(renderer: DrainedRenderer, clock: Clock): ProgressHandler<'drain'> {
  return async (request, revision, signal, progress) => {
    // Unless the caller names a revision or a configuration, the routes decide whether an old file matters.
    const acceptsOldFiles = (request.revision ?? request.change ?? request.digest) === undefined;
    const options = { isForDrain: true, skipsHooks: true, acceptsOldFiles };
    let applied = await awaitRequest(renderer, request, revision, options, PROGRESS_MS);
    if (applied === undefined) await progress({ state: 'pending', reason: "the change isn't applied yet" });
    // A wait for another configuration ends at once, after it has read all of conf.d.
    for (
      let pauseMs = POLL_MS;
      applied === undefined && !signal.aborted;
      pauseMs = Math.min(2 * pauseMs, MAX_POLL_MS)
    ) {
      await sleep(clock, pauseMs, signal);
      applied = await awaitRequest(renderer, request, revision, options);
    }
    if (applied === undefined) return undefined;
    let failure: FleetAnswer<'drain'> | undefined =
      applied.state === 'up_to_date' || (applied.problems && isApplied(applied))
        ? undefined
        : { state: 'unapplied', applied };
    if (failure !== undefined && !request.stopsAnyway) return failure;

    const addresses = request.addresses.flatMap((text) => parseServerAddress(text) ?? []);
    let query: DrainQuery = { addresses, keys: request.change?.keys ?? [], since: request.change?.since };
    const checksDueMs = clock.monotonicMs() + FIRST_CHECKS_MS;
    let awaitsChecks = false;
    let told = { reason: '', down: '', atMs: Number.NEGATIVE_INFINITY };
    while (!signal.aborted) {
      if (awaitsChecks)
        applied =
          (await awaitRequest(renderer, request, revision, { ...options, ...awaitingChecks(request) })) ??
          applied;
      const startMs = clock.monotonicMs();
      const observation = renderer.drainState(query);
      if (told.reason === '' && (await withTimeout(clock, PROGRESS_MS, observation)) === undefined)
        await progress({ state: 'pending', reason: 'its connections are being counted' });
      const {
        baselines,
        unlisted = [],
        unconfirmed = [],
        downBackends = [],
        downBefore = [],
        uncheckedBackends = [],
        ...found
      } = await observation;
      query = { ...query, baselines };
      const reason = 'reason' in found ? truncateMiddle(found.reason ?? '') : '';
      const down = found.state === 'routed' ? '' : listBackends(downBackends);
      let answer: FleetAnswer<'drain'> = {
        ...found,
        ...(reason && { reason }),
        ...(down && { downBackends: down }),
        applied,
      };
      const isOutage = down !== '' && downBackends.some((name) => !downBefore.includes(name));
      if (isOutage && !request.stopsAnyway) return { state: 'outage', downBackends: down, applied };
      if (answer.state === 'drained' && request.stopsAnyway) {
        // The server stops whatever becomes of its backend, so `downBackends` is only a warning.
        if (failure === undefined && applied.problems)
          answer = { ...answer, applied: { state: 'up_to_date' } };
      } else if (answer.state === 'drained') {
        awaitsChecks = whyServersPending(applied) !== undefined;
        const awaited = whyServersPending(applied) ?? whyUnchecked(request.strict ? uncheckedBackends : []);
        if (awaited !== undefined) answer = { ...answer, state: 'pending', reason: awaited };
        else if (applied.state !== 'up_to_date') return { state: 'unapplied', applied };
      }
      if (
        answer.state === 'drained' &&
        down === '' &&
        uncheckedBackends.length > 0 &&
        startMs < checksDueMs
      ) {
        await sleep(clock, POLL_MS, signal);
        continue;
      }
      if (answer.state === 'drained') return failure ?? { ...answer, unlisted, unconfirmed };
      if (answer.state !== 'pending') failure ??= answer;
      if (failure !== undefined) {
        const { connections = 0 } = answer;
        if (!request.stopsAnyway || (connections === 0 && answer.state !== 'pending')) return failure;
        const open = answer.state === 'pending' ? reason : `${plural(connections, 'connection')} still open`;
        const cause = failure.reason ?? "the change can't be applied";
        answer = { ...answer, state: 'pending', reason: open, failure: cause };
      }
      const endMs = clock.monotonicMs();
      if (down !== told.down || (answer.reason !== told.reason && endMs - told.atMs >= PROGRESS_MS)) {
        await progress(answer);
        told = { reason: answer.reason ?? '', down, atMs: endMs };
      }
      await sleep(clock, Math.min(Math.max(POLL_MS, endMs - startMs), MAX_POLL_MS), signal);
    }
    return undefined;
  };
}

function listBackends(names: readonly string[]): string {
  return truncateMiddle(
    truncatedList(
      names.map((name) => `backend ${name}`),
      MAX_NAMED_BACKENDS,
    ),
  );
}

/** After a reload, HAProxy takes even a dead server for up, until the server's first check. */
function whyUnchecked(backends: readonly string[]): string | undefined {
  return backends.length === 0
    ? undefined
    : `no server in ${listBackends(backends)} has passed a health check yet`;
}
