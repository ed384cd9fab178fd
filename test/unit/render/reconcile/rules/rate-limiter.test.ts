import { describe, expect, test } from 'vitest';
import {
  countReload,
  detectLoop,
  endReload,
  NO_LOOP,
  reloadDelay,
} from '../../../../../src/render/reconcile/rules/rate-limiter.ts';
import { change, NOW, SETTINGS } from './fixtures.ts';

describe('reloadDelay', () => {
  test.each<[string, number | undefined, number | undefined, number, number]>([
    ['without a pressure, one second', undefined, undefined, 100, 900],
    ['below a pressure of 1, nothing', undefined, 0.99, 0, 0],
    ['at a pressure of 1, one second', undefined, 1, 100, 900],
    ['under more pressure, until it is measured again', undefined, 1.5, 100, 1_000],
    ['under more pressure, its fourth power', undefined, 1.5, 5_000, 62.5],
    ['under any pressure, at most ten seconds', undefined, 100, 10_000, 0],
    ['min_reload_interval instead of no pressure', 5_000, 0, 100, 4_900],
    ['min_reload_interval instead of much pressure', 0, 100, 0, 0],
  ])('waits for: %s', (_what, minIntervalMs, level, sinceMs, expected) => {
    const pressure = level === undefined ? undefined : ({ level, resource: 'memory' } as const);
    const policy = { ...SETTINGS, minIntervalMs, reloadedAtMs: NOW - sinceMs };
    const delay = reloadDelay([change('a')], policy, pressure, NO_LOOP, NOW);
    expect((delay?.untilMs ?? NOW) - NOW).toBe(expected);
  });

  test.each([
    ['a drain goes first', { level: 2 }, true, 1_000, undefined],
    ['but at most once a second', { level: 2 }, true, 999, 'memory'],
    ['and not when the memory is nearly full', { level: 3 }, true, 9_000, 'memory'],
    ['nor without room for its workers', { level: 1, isFull: true }, true, 1e9, 'noRoom'],
  ])('%s', (_what, pressure, isForDrain, sinceMs, limit) => {
    const policy = { ...SETTINGS, minIntervalMs: undefined, reloadedAtMs: NOW - sinceMs };
    const delay = reloadDelay(
      [change('a')],
      policy,
      { ...pressure, resource: 'memory' },
      NO_LOOP,
      NOW,
      isForDrain,
    );
    expect(delay?.reason).toEqual(limit && { code: 'RateLimited', limit });
  });

  test('min_reload_interval does not lift the limit of processes', () => {
    const pressure = { level: 2, resource: 'processes', isFull: true } as const;
    const delay = reloadDelay([change('a')], { ...SETTINGS, minIntervalMs: 0 }, pressure, NO_LOOP, NOW);
    expect(delay?.reason).toMatchObject({ limit: 'noRoom' });
  });
});

test('a loop is delayed from its fifth reload on, reported at its sixth, and ended by another change', () => {
  let loop = endReload(countReload(NO_LOOP, [], 0), 10);
  const seen: unknown[] = [];
  for (let reload = 0; reload < 7; reload++) {
    const own = [
      change('a', { cause: { firstAtMs: loop.beganAtMs, lastAtMs: loop.beganAtMs, keys: ['/k'] } }),
    ];
    const endedAtMs = loop.endedAtMs ?? 0;
    loop = detectLoop(loop, own, SETTINGS);
    const untilMs = reloadDelay(own, SETTINGS, undefined, loop, endedAtMs)?.untilMs ?? endedAtMs;
    seen.push([untilMs - endedAtMs, loop.warning?.keys]);
    loop = endReload(countReload(loop, own, untilMs), untilMs + 10);
  }
  expect(seen).toEqual([
    ...Array(4).fill([0, undefined]),
    [2_000, undefined],
    [4_000, ['/k']],
    [8_000, ['/k']],
  ]);
  expect(reloadDelay([change('a')], SETTINGS, undefined, loop, loop.endedAtMs ?? 0)).toBeUndefined();
  expect(countReload(loop, [change('a')], NOW)).toMatchObject({ count: 0, warning: undefined });
});
