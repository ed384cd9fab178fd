// How many changes one run of a hook with `batch` gets.

import { type Hook, isWebhook } from '../confdir/index.ts';
import type { HookEvent } from './event.ts';
import { estimateBytes } from './event-queue.ts';
import type { HookInput } from './input.ts';
import { type Delivery, isReplayable, replayRevisionOf } from './split.ts';

/** A number of changes, and their size by {@link estimateBytes}, which counts each character twice. */
export interface BatchSize {
  readonly count: number;
  readonly bytes: number;
}

/** A receiver has to hold a whole request, whereas a command reads a stream, and may reload a service in each run. */
const WEBHOOK_BATCH: BatchSize = { count: 1_000, bytes: 2 << 20 };
const COMMAND_BATCH: BatchSize = { count: 200_000, bytes: 100 << 20 };

/** The largest batch of a hook; undefined if each change has its own run. */
export function maxBatchOf({ batch, target }: Hook): BatchSize | undefined {
  if (!batch) return undefined;
  return isWebhook(target) ? WEBHOOK_BATCH : COMMAND_BATCH;
}

/** What is left of a size after the events of an input. */
export function sizeAfter({ count, bytes }: BatchSize, { events }: HookInput): BatchSize {
  return {
    count: count - events.length,
    bytes: events.reduce((rest, event) => rest - estimateBytes(event), bytes),
  };
}

/** The number of leading events that fit into a size, but at least one. Only a first revision is divided. */
export function fittingCount(events: readonly HookEvent[], size: BatchSize): number {
  let { bytes } = size;
  const excess = events.findIndex((event, index) => {
    bytes -= estimateBytes(event);
    return index >= size.count || bytes < 0;
  });
  if (excess < 0) return events.length;
  const revision = events[excess]?.modRevision;
  return (
    events.slice(0, excess).findLastIndex(({ modRevision }) => modRevision !== revision) + 1 || excess || 1
  );
}

/**
 * Divides a delivery after `count` events; a gap stays with the rest. The first part has a checkpoint of its own if
 * the source can resume there.
 */
export function divideDelivery(
  { input, checkpoint }: Delivery,
  count: number,
  hasHistory: boolean,
): readonly [first: Delivery, rest: Delivery] {
  const [events, later] = [input.events.slice(0, count), input.events.slice(count)];
  const last = events.at(-1);
  const revision = (last?.change !== 'existing' && last?.modRevision) || input.revision;
  const canResume = hasHistory && checkpoint !== undefined && isReplayable(input, checkpoint);
  const between = canResume
    ? {
        ...checkpoint,
        revision: later.reduce(
          (min, event) => Math.min(min, replayRevisionOf(event) - 1),
          checkpoint.revision,
        ),
      }
    : undefined;
  return [
    { input: { revision, events, count }, checkpoint: between },
    { input: { ...input, events: later, count: input.count - count }, checkpoint },
  ];
}
