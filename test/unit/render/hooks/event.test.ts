import { expect, test } from 'vitest';
import { byteText } from '../../../../src/lib/text/byte-text.ts';
import { coalesceEvents, eventJson, type HookEvent } from '../../../../src/render/hooks/event.ts';
import { hookEnvironment } from '../../../../src/render/hooks/input.ts';
import { put } from './events.ts';

test("bytes that aren't UTF-8 are base64 in JSON, and are left out of the environment", () => {
  const text = byteText(Buffer.from('caf\xe9', 'latin1'));
  const event: HookEvent = { ...put(text, 2, text), change: 'unchanged', previous: text };
  expect(JSON.parse(JSON.stringify(eventJson(event)))).toEqual({
    type: 'put',
    action: 'set',
    change: 'unchanged',
    key_base64: 'Y2Fm6Q==',
    value_base64: 'Y2Fm6Q==',
    previous_base64: 'Y2Fm6Q==',
    modRevision: 2,
  });
  const env = hookEnvironment({ revision: 2, count: 1, events: [event] });
  expect(Object.values(env).filter((value) => value.includes('caf'))).toEqual([]);
});

test.each<[Partial<HookEvent>, Partial<HookEvent>]>([
  [{ change: 'created' }, { change: 'created', previous: undefined }],
  [
    { change: 'changed', previous: 'a' },
    { change: 'changed', previous: 'a' },
  ],
  [
    { change: 'changed', previous: 'c' },
    { change: 'unchanged', previous: 'c' },
  ],
  [
    { type: 'delete', previous: 'a' },
    { change: 'changed', previous: 'a' },
  ],
  [{}, { change: undefined, previous: undefined }],
])('a merged event begins where the older one does: %j', (older, merged) => {
  const newer: HookEvent = { ...put('/k', 2, 'c'), change: 'changed', previous: 'b' };
  const first = { change: older.change, modRevision: 1 };
  expect(coalesceEvents({ ...put('/k', 1, 'b'), ...older }, newer)).toEqual({ ...newer, ...merged, first });
});
