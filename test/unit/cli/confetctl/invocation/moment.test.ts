import { expect, onTestFinished, test } from 'vitest';
import { parseMoment } from '../../../../../src/cli/confetctl/invocation/moment.ts';

/** In Berlin, it is already December 24. */
const NOW_MS = Date.parse('2026-12-23T23:30:00Z');

function parseInBerlin(text: string) {
  const zone = process.env.TZ;
  process.env.TZ = 'Europe/Berlin';
  onTestFinished(() => {
    if (zone === undefined) delete process.env.TZ;
    else process.env.TZ = zone;
  });
  return parseMoment('since', text, NOW_MS);
}

test.each(['0', '41', '2026', '1798068600'])('the bare number %s is a revision', (text) => {
  expect(parseInBerlin(text)).toBe(Number(text));
});

test.each([
  ['90m', '2026-12-23T22:00:00Z'],
  ['1d12h', '2026-12-22T11:30:00Z'],
  ['2w ago', '2026-12-09T23:30:00Z'],
  ['9999w', '1970-01-01T00:00:00Z'],
  ['0:15', '2026-12-23T23:15:00Z'],
  ['today', '2026-12-23T23:00:00Z'],
  ['yesterday 14:30', '2026-12-23T13:30:00Z'],
  ['14:30Z', '2026-12-23T14:30:00Z'],
  ['2026-07-01', '2026-06-30T22:00:00Z'],
  ['2026-07-01 14:30', '2026-07-01T12:30:00Z'],
  ['2026-07-01T14:30:07.25-05:30', '2026-07-01T20:00:07.250Z'],
  ['2026-10-25 02:30+01:00', '2026-10-25T01:30:00Z'],
])('%s is %s', (text, expected) => {
  expect(parseInBerlin(text)).toEqual({ firstMs: Date.parse(expected), lastMs: Date.parse(expected) });
});

test('a time as the history prints it stands for its whole second', () => {
  const firstMs = Date.parse('2026-12-23T13:30:07Z');
  expect(parseInBerlin('2026-12-23 14:30:07')).toEqual({ firstMs, lastMs: firstMs + 999 });
});

test.each([
  ...['', '-1', '1.5', '2x', '-2h', '12/23/2026'].map((text) => [text, 'expected a revision such as 41']),
  ['2026-02-30', 'there is no such date or time'],
  ['25:00', 'there is no such date or time'],
  ['2026-03-29 02:30', 'the local clocks have skipped that time'],
  ['2026-10-25 02:30', 'the local clocks have shown that time twice: add +02:00 or +01:00'],
])('%j is refused', (text, problem) => {
  expect(() => parseInBerlin(text)).toThrow(`--since "${text}": ${problem}`);
});
