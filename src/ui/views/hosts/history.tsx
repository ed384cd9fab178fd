import { TRIGGER_TEXT } from '../../../lib/text/index.js';
import { toNumber } from '../../api/gateway.js';
import { type FileHistoryEntry, toChangedKey } from '../../api/render.js';
import { displayOutput } from '../../model/bytes.js';
import { Time } from '../time.js';
import { ChangeAttribution } from './cause.js';

const TRIGGERS: Readonly<Record<string, string>> = TRIGGER_TEXT;

const OUTCOMES: Readonly<Record<string, string>> = {
  written: 'Written',
  'in sync': 'In sync',
  failed: 'Failed',
  refused: 'Rejected by its service',
  held: 'Held',
  stopped: 'Stopped',
};

/** The attempts to update a file, and the change that triggered each. */
export function FileHistory({
  name,
  list,
}: {
  readonly name: string;
  readonly list: readonly FileHistoryEntry[];
}) {
  return (
    <section>
      <h2>History on {name}</h2>
      <ul class="list">
        {list.map(({ at, trigger = '', revision, outcome = '', reason = '', times, cause }) => (
          <li key={at} title={displayOutput(reason)}>
            <span class={outcome === 'failed' || outcome === 'refused' ? 'failed' : undefined}>
              {OUTCOMES[outcome] ?? outcome}
              {toNumber(times) > 1 && ` ${times} times`}
            </span>
            <small>
              {toNumber(revision) > 0 && `revision ${toNumber(revision).toLocaleString('en')}, `}
              <Time at={toNumber(at)} />
            </small>
            <small class="trigger">
              {cause === undefined ? (
                (TRIGGERS[trigger] ?? trigger)
              ) : (
                <ChangeAttribution cause={toChangedKey(cause)} />
              )}
            </small>
          </li>
        ))}
      </ul>
      <p class="muted">
        Covers the time since confetd was started. Consecutive identical results are merged.
      </p>
    </section>
  );
}
