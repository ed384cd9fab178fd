import { TRIGGER_TEXT } from '../../../lib/text/index.js';
import type { Pass } from '../../api/files.js';
import { changedKey, number } from '../../api/messages.js';
import { shownOutput } from '../../model/bytes.js';
import { Time } from '../time.js';
import { AfterChange } from './cause.js';

const TRIGGERS: Readonly<Record<string, string>> = TRIGGER_TEXT;

const OUTCOMES: Readonly<Record<string, string>> = {
  written: 'Written',
  'in sync': 'In sync',
  failed: 'Failed',
  refused: 'Refused by its service',
  held: 'Held',
  stopped: 'Stopped',
};

/** What a host has done with a file, and which changes caused it. */
export function Passes({ name, list }: { readonly name: string; readonly list: readonly Pass[] }) {
  return (
    <section>
      <h2>History on {name}</h2>
      <ul class="list">
        {list.map(({ at, trigger = '', revision, outcome = '', reason = '', times, cause }) => (
          <li key={at} title={shownOutput(reason)}>
            <span class={outcome === 'failed' || outcome === 'refused' ? 'bad' : undefined}>
              {OUTCOMES[outcome] ?? outcome}
              {number(times) > 1 && ` ${times} times`}
            </span>
            <small>
              {number(revision) > 0 && `revision ${number(revision).toLocaleString('en')}, `}
              <Time at={number(at)} />
            </small>
            <small class="why">
              {cause === undefined ? (
                (TRIGGERS[trigger] ?? trigger)
              ) : (
                <AfterChange cause={changedKey(cause)} />
              )}
            </small>
          </li>
        ))}
      </ul>
      <p class="soft">Since its confetd was started. Equal results in a row are one entry.</p>
    </section>
  );
}
