import { Tables } from '../../src/store/mvcc/tables.js';
import { ProcessClock } from './process-clock.js';
import { wrap } from './wrap.js';

/** Duration of a process's turn while it applies a long entry. */
const TURN_MS = 0.5;

/** If turns took no time, no crash, message or snapshot could happen between the slices of an entry. */
function takes(turnMs: number): void {
  if (ProcessClock.current !== undefined) ProcessClock.current.turnMs = turnMs;
}

wrap(
  Tables.prototype,
  'beginBufferedEntry',
  (begin) =>
    function (this: Tables) {
      begin.call(this);
      takes(TURN_MS);
    },
);
wrap(
  Tables.prototype,
  'endBufferedEntry',
  (end) =>
    function (this: Tables, layer, applied) {
      end.call(this, layer, applied);
      takes(0);
    },
);
// Resets the duration if a long entry was abandoned together with its state.
wrap(
  Tables.prototype,
  'beginEntry',
  (begin) =>
    function (this: Tables) {
      begin.call(this);
      takes(0);
    },
);
