import { Tables } from '../../src/store/mvcc/tables.ts';
import { ProcessClock } from './process-clock.ts';
import { wrap } from './wrap.ts';

/** Duration of an iteration of the event loop while a long entry is applied. */
const YIELD_MS = 0.5;

/** If yielding took no time, no crash, message or snapshot could happen between the slices of an entry. */
function setYieldMs(yieldMs: number): void {
  if (ProcessClock.current !== undefined) ProcessClock.current.yieldMs = yieldMs;
}

wrap(
  Tables.prototype,
  'beginBufferedEntry',
  (begin) =>
    function (this: Tables) {
      begin.call(this);
      setYieldMs(YIELD_MS);
    },
);
wrap(
  Tables.prototype,
  'endBufferedEntry',
  (end) =>
    function (this: Tables, layer, applied) {
      end.call(this, layer, applied);
      setYieldMs(0);
    },
);
// Resets the duration if a long entry was abandoned together with its state.
wrap(
  Tables.prototype,
  'beginEntry',
  (begin) =>
    function (this: Tables) {
      begin.call(this);
      setYieldMs(0);
    },
);
