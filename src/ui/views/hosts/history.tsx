import { RenderReconcile_Trigger } from '../../../proto/generated/render.ts';
import { describeTrigger, stateText } from '../../../proto/index.ts';
import { displayOutput } from '../../api/bytes.ts';
import { decode } from '../../api/decode.ts';
import { toEnum, toNumber } from '../../api/gateway.ts';
import { type FileHistoryEntry, toState } from '../../api/render.ts';
import { capitalize } from '../../model/text.ts';
import { Time } from '../time.tsx';
import { ChangeAttribution } from './cause.tsx';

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
        {list.map((entry) => (
          <HistoryEntry key={entry.at} entry={entry} />
        ))}
      </ul>
      <p class="muted">
        Covers the time since confetd was started. Consecutive identical results are merged.
      </p>
    </section>
  );
}

function HistoryEntry({ entry }: { readonly entry: FileHistoryEntry }) {
  const { at, started_by: trigger, revision, written, problem, times } = entry;
  const state = toState(entry);
  const cause = entry.cause && decode('ChangedKey', entry.cause);
  return (
    <li title={displayOutput(problem?.message ?? '')}>
      <span class={state === 'failed' ? state : undefined}>
        {written && state === 'up_to_date' ? 'Written' : capitalize(stateText(state))}
        {toNumber(times) > 1 && ` ${times} times`}
      </span>
      <small>
        {toNumber(revision) > 0 && `revision ${toNumber(revision).toLocaleString('en')}, `}
        <Time at={toNumber(at)} />
      </small>
      <small class="trigger">
        {cause === undefined ? (
          describeTrigger(toEnum(RenderReconcile_Trigger, trigger))
        ) : (
          <ChangeAttribution cause={{ ...cause, author: cause.changedBy }} />
        )}
      </small>
    </li>
  );
}
