import {
  haltOf,
  ROLLOUTS_PREFIX,
  type Rollout,
  type RolloutAction,
  rolloutState,
} from '../../../fleet/index.ts';
import { displayOutput, encodeUtf8 } from '../../api/bytes.ts';
import { sendRolloutAction } from '../../api/rollouts.ts';
import { describeQueue, isActiveRollout } from '../../model/rollouts.ts';
import { capitalize } from '../../model/text.ts';
import { rolloutList, session } from '../../state.ts';
import { useAction } from '../hooks.ts';
import { Time } from '../time.tsx';

/** The rollouts that are running, paused or halted, and the keys of rollouts that make no sense. */
export function Rollouts() {
  const { rollouts, ignored } = rolloutList.value;
  const [first] = ignored;
  return (
    <>
      {rollouts.filter(isActiveRollout).map((rollout) => (
        <RolloutStatus key={rollout.name} rollout={rollout} />
      ))}
      {first !== undefined && (
        <p class="rollout" role="status">
          {displayOutput(first.message)}
          {ignored.length > 1 && ` (and ${ignored.length - 1} more)`}
        </p>
      )}
    </>
  );
}

/** Each has its own place in every state, so that Resume doesn't replace Pause under the pointer. */
const ACTIONS: readonly RolloutAction[] = ['pause', 'resume', 'abort'];

const ACTIONS_BY_STATE: Readonly<Record<ReturnType<typeof rolloutState>, readonly RolloutAction[]>> = {
  running: ['pause', 'abort'],
  open: ['pause', 'abort'],
  paused: ['resume', 'abort'],
  halted: ['resume'],
};

function RolloutStatus({ rollout }: { readonly rollout: Rollout }) {
  const { name, record } = rollout;
  const state = rolloutState(record);
  const { author = '', at = 0 } = record.pause ?? {};
  const halt = haltOf(record);
  const { isBusy, error, run } = useAction(async (action: RolloutAction) => {
    if (action !== 'abort' || confirm(`Abort the rollout of ${name}? No further host gets the change.`))
      await sendRolloutAction(rollout, action);
  });
  const canWrite = session.value?.access.allows('write', encodeUtf8(ROLLOUTS_PREFIX + name)) === true;
  // Resuming after a failure spreads the change. The failure's card offers that, but only after the rollback.
  const actions = halt?.host ? [] : ACTIONS;
  return (
    <section class="rollout" aria-label={`Rollout of ${name}`}>
      {halt !== undefined ? (
        <details>
          <summary class="failed">
            Rollout of {name} halted{halt.host !== '' && ` at ${halt.host}`}
          </summary>
          <p class="output">{displayOutput(halt.reason)}</p>
        </details>
      ) : (
        <>
          <span>
            {state === 'paused' ? 'Rollout paused: ' : 'Rolling out '}
            <b>{name}</b>
            {author !== '' && ` by ${author}`}
            {at > 0 && (
              <>
                , <Time at={at} relative />
              </>
            )}
          </span>
          <span>{describeQueue(rollout)}</span>
        </>
      )}
      {canWrite &&
        actions.map((action) => (
          <button
            key={action}
            type="button"
            data-overrides
            disabled={isBusy || !ACTIONS_BY_STATE[state].includes(action)}
            onClick={() => run(action)}
          >
            {capitalize(action)}
          </button>
        ))}
      {error !== '' && (
        <span class="failed" role="alert">
          {error}
        </span>
      )}
    </section>
  );
}
