import { describe, expect, it } from 'vitest';
import { runHistory } from './random-history.js';

const SEEDS = Array.from({ length: 12 }, (_, at) => at + 1);

describe.each([
  ['one thing after another', false, false],
  ['changes while commands run', true, false],
  ['files of a service', false, true],
  ['changes while a service reloads', true, true],
])('random histories: %s', (_name, busy, service) => {
  it.each(SEEDS)('seed %i ends with every file written and reloaded', async (seed) => {
    const { end, overlaps } = await runHistory(seed, { steps: 40, busy, service });
    expect(end.written).toEqual(end.wanted);
    expect(end.reloaded).toEqual(end.written);
    expect(new Set(end.states)).toEqual(new Set(['in_sync']));
    expect(overlaps).toEqual([]);
  });
});
