import { expect, test } from 'vitest';
import { coalesceEvents, type HookEvent } from '../../../../src/render/hooks/event.ts';
import { splitDelivery } from '../../../../src/render/hooks/split.ts';

function created(key: string, modRevision: number): HookEvent {
  return { type: 'put', change: 'created', key, value: 'v', modRevision };
}

function deleted(key: string, modRevision: number): HookEvent {
  return { type: 'delete', change: 'deleted', key, value: '', previous: 'v', modRevision };
}

function checkpointsOf(...events: readonly HookEvent[]) {
  const input = { revision: 9, events, count: events.length };
  const checkpoint = { origin: 'c', revision: 9, subtrees: [''] };
  return splitDelivery({ input, checkpoint }, true, undefined).map((part) => part.checkpoint?.revision);
}

test('no checkpoint passes a change before the event that has replaced it is delivered', () => {
  const merged = coalesceEvents(created('/a', 6), deleted('/a', 9));
  expect(checkpointsOf(created('/b', 5), created('/c', 7), merged)).toEqual([5, 5, 9]);
});

test('a key that is created, deleted and created again while the hook waits is created', () => {
  const merged = [created('/a', 2), deleted('/a', 3), created('/a', 4)].reduce(coalesceEvents);
  expect(merged).toMatchObject({ change: 'created', previous: undefined });
});
