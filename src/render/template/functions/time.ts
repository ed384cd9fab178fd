import { define } from '../function.js';
import { layoutTime } from '../text/format/time.js';
import { Time } from '../values.js';

export const timeFunctions = [
  // The time stays the same until a dependency of the template changes, so it causes no reload by itself.
  define('datetime', ['text?'], 'any', (run, layout) =>
    layout === undefined ? new Time(run.nowMs('datetime')) : layoutTime(run.nowMs('datetime'), layout),
  ),
  define('timestamp', ['text?'], 'text', (run, layout = '2006-01-02T15:04:05Z07:00') => {
    const nowMs = run.nowMs('timestamp');
    return layout === 'unix' ? String(Math.floor(nowMs / 1000)) : layoutTime(nowMs, layout);
  }),
];
