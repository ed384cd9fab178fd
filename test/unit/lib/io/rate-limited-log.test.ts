import { expect, test } from 'vitest';
import { type Log, silentLog } from '../../../../src/lib/io/log.ts';
import { rateLimitedLog } from '../../../../src/lib/io/rate-limited-log.ts';
import { VirtualClock } from '../../../sim/clock.ts';

test("equal lines keep their level five times a minute, and others aren't touched by that", async () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const inner: Log = {
    ...silentLog,
    debug: () => lines.push('debug'),
    warn: (fields, message) => lines.push(`${message} ${JSON.stringify(fields)}`),
  };
  const log = rateLimitedLog(inner, clock);
  for (let times = 0; times < 100; times++) log.warn({ peer: 'a' }, 'lost');
  log.warn({ peer: 'b' }, 'lost');
  expect(lines.slice(0, 4)).toEqual(Array.from({ length: 4 }, () => 'lost {"peer":"a"}'));
  expect(lines[4]).toBe('lost (repeated; suppressed for up to a minute) {"peer":"a"}');
  expect(lines.slice(5)).toEqual([...Array.from({ length: 95 }, () => 'debug'), 'lost {"peer":"b"}']);
  await clock.advance(60_000);
  log.warn({ peer: 'a' }, 'lost');
  expect(lines.at(-1)).toBe('lost {"peer":"a"}');
});

test('the number of different lines is bounded too', () => {
  const lines: string[] = [];
  const log = rateLimitedLog({ ...silentLog, info: (_, message) => lines.push(message) }, new VirtualClock());
  for (let line = 0; line < 5_000; line++) log.info({}, `line ${line}`);
  expect(lines).toHaveLength(1_000);
});
