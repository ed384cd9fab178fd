import { expect, test } from 'vitest';
import { clockTime, relativeTime } from '../../../../src/ui/model/time.ts';

test('times are relative to the serving host, and clocks may differ', () => {
  const now = new Date(2026, 11, 23, 14, 36, 8).getTime();
  const before = (ms: number) => now - ms;
  expect([0, 40_000, 300_000, 7_200_000, 86_400_000].map((ms) => relativeTime(before(ms), now))).toEqual([
    'just now',
    '40 s ago',
    '5 min ago',
    '2 h ago',
    '1 day ago',
  ]);
  expect([relativeTime(now + 5_000, now), relativeTime(now + 3_600_000, now)]).toEqual([
    'just now',
    'at 15:36:08',
  ]);
  expect(clockTime(before(86_400_000), now)).toBe('Tue 14:36');
  expect(clockTime(new Date(2026, 10, 12, 10, 41).getTime(), now)).toBe('12 Nov 10:41');
  expect(clockTime(new Date(2025, 10, 12, 10, 41).getTime(), now)).toBe('12 Nov 2025');
});
