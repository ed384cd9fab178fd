import { describe, expect, it } from 'vitest';
import { Prng } from '../../../../../src/lib/prng.js';
import { Agenda, type ScheduledTask } from '../../../../../src/render/engine/schedule/agenda.js';
import { ManualClock } from '../rig.js';

const LOOK = { type: 'render', targets: [], trigger: 'change' } as const;

function agendaOf(wake: (due: readonly ScheduledTask[]) => void = () => {}) {
  const clock = new ManualClock();
  const prng = new Prng(3);
  const random = { uint32: () => prng.uint32(), float: () => prng.float() };
  const agenda: Agenda = new Agenda(clock, random, () => wake(agenda.take()));
  return { clock, agenda };
}

describe('Agenda', () => {
  it('is due at every interval, give or take a tenth, never twice at the same distance', () => {
    const at: number[] = [];
    const key = {};
    const { clock, agenda } = agendaOf((due) => {
      expect(due).toEqual([{ type: 'reconcile' }]);
      at.push(clock.monotonicMs());
      agenda.afterInterval(key, 1000, { type: 'reconcile' });
    });
    const began = clock.monotonicMs();
    agenda.afterInterval(key, 1000, { type: 'reconcile' });
    clock.advance(100_000);
    const gaps = at.map((time, index) => time - (at[index - 1] ?? began));
    expect(gaps.length).toBeGreaterThan(90);
    expect(Math.min(...gaps)).toBeGreaterThanOrEqual(900);
    expect(Math.max(...gaps)).toBeLessThanOrEqual(1100);
    expect(new Set(gaps.map(Math.round)).size).toBeGreaterThan(20);
    agenda.close();
    expect(clock.timers).toBe(0);
  });

  it('backs off from 1 s to 60 s with jitter, and tells how long it is to the retry', () => {
    const { clock, agenda } = agendaOf();
    const key = {};
    const delays = Array.from({ length: 12 }, (_, at) => agenda.retry(key, at + 1, LOOK));
    for (const [at, delay] of delays.entries()) {
      const full = Math.min(60_000, 1000 * 2 ** at);
      expect(delay).toBeGreaterThanOrEqual(full / 2);
      expect(delay).toBeLessThanOrEqual(full);
    }
    expect(clock.timers).toBe(1);
    const left = agenda.inMs(key) ?? 0;
    clock.advance(10_000);
    expect(agenda.inMs(key)).toBeCloseTo(left - 10_000);
    agenda.forget(key);
    expect([agenda.inMs(key), clock.timers]).toEqual([undefined, 0]);
  });

  it('ends a debounce window after a quiet period, or at its deadline', () => {
    const at: number[] = [];
    const { clock, agenda } = agendaOf((due) => {
      for (const _ of due) at.push(clock.monotonicMs() - 1000);
    });
    const key = {};
    const change = (): void => agenda.afterQuiet(key, { minMs: 100, maxMs: 250 }, LOOK);
    change();
    clock.advance(50);
    change();
    clock.advance(200);
    expect(at).toEqual([150]);
    for (let times = 0; times < 6; times++) {
      change();
      clock.advance(50);
    }
    expect(at).toEqual([150, 500]);
  });

  it('wakes those that wait together in one turn, however many they are', () => {
    const counts: number[] = [];
    const { clock, agenda } = agendaOf((due) => counts.push(due.length));
    const wait = { minMs: 100, maxMs: 100, together: true };
    const keys = Array.from({ length: 1000 }, () => ({}));
    for (const [at, key] of keys.entries()) {
      if (at % 100 === 0) clock.advance(5);
      agenda.afterQuiet(key, wait, LOOK);
    }
    for (const key of keys.slice(0, 10)) agenda.forget(key);
    clock.advance(100);
    expect(counts.filter((count) => count > 0)).toEqual([990]);
    expect(clock.timers).toBe(0);
  });
});
