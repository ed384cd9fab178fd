import { crc32c } from '../../lib/index.ts';
import type { Checkpoint, PartialRevision } from './checkpoints.ts';
import type { HookEvent } from './event.ts';
import type { HookInput } from './input.ts';

/** The input of a run, and the checkpoint that its success establishes, if it does. */
export interface Delivery {
  readonly input: HookInput;
  readonly checkpoint: Checkpoint | undefined;
}

/**
 * Splits a delivery into one for each change. If changes may be missing, a last one without events says so. Each
 * has a checkpoint of its own if the source can resume there. The changes that `delivered` covers are left out.
 */
export function splitDelivery(
  { input, checkpoint }: Delivery,
  hasHistory: boolean,
  delivered: PartialRevision | undefined,
): readonly Delivery[] {
  const { events, gap } = input;
  const inputs = events.map(
    (event): HookInput => ({
      revision: event.modRevision || input.revision,
      events: [event],
      count: 1,
    }),
  );
  if (gap !== undefined) inputs.push({ ...input, events: [], count: 0 });
  const canResume = hasHistory && checkpoint !== undefined && isReplayable(input, checkpoint);
  const between = canResume ? checkpointsBetween(input, checkpoint) : [];
  // After a restart in the middle of a revision, the source repeats the whole revision. Find the last change that the
  // hook has had. If the keys come in another order, no digest matches, and the hook gets all of them again.
  const last = between.findIndex(
    ({ partial }) =>
      delivered !== undefined &&
      partial?.revision === delivered.revision &&
      partial.count === delivered.count &&
      partial.digest === delivered.digest,
  );
  return inputs
    .map((one, index) => ({
      input: one,
      checkpoint: index === inputs.length - 1 ? checkpoint : between[index],
    }))
    .slice(last + 1);
}

/** Whether the source would repeat the events after a restart. A blocked hook resumes reading after them. */
export function isReplayable({ events, gap }: HookInput, { guard }: Checkpoint): boolean {
  return (
    gap === undefined &&
    guard?.blockage === undefined &&
    events.every(({ modRevision, change }) => modRevision > 0 || change === 'existing')
  );
}

/** The revision that a restart has to read again for an event. Existing keys need none, because each start repeats them. */
export function replayRevisionOf(event: HookEvent): number {
  return event.change === 'existing' ? Number.POSITIVE_INFINITY : (event.first ?? event).modRevision;
}

/** The checkpoint after each event but the last. */
function checkpointsBetween({ events }: HookInput, last: Checkpoint): readonly Checkpoint[] {
  // No checkpoint may pass an undelivered event, and events aren't always in the order of revisions: see `ChangeBatch`.
  const oldestFrom = events.map((event) => Math.min(replayRevisionOf(event), last.revision + 1));
  for (let index = events.length - 2; index >= 0; index--)
    oldestFrom[index] = Math.min(oldestFrom[index] ?? 0, oldestFrom[index + 1] ?? 0);
  let partial: PartialRevision | undefined;
  return events.slice(0, -1).map(({ key, modRevision }, index) => {
    const { count, digest } = partial?.revision === modRevision ? partial : { count: 0, digest: 0 };
    partial = { revision: modRevision, count: count + 1, digest: crc32c(digest, Buffer.from(`${key}\0`)) };
    const next = oldestFrom[index + 1] ?? 0;
    // Resume just before the oldest undelivered change. If that is of this event's revision, note how much of it is
    // done.
    return { ...last, revision: next - 1, partial: next === modRevision ? partial : undefined };
  });
}
