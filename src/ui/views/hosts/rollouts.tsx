import { ROLLOUTS_PREFIX, type RolloutAction } from '../../../fleet/index.js';
import { sendRolloutAction } from '../../api/rollouts.js';
import { displayOutput, encodeUtf8 } from '../../model/bytes.js';
import { activeRollouts, type RolloutProgress } from '../../model/rollouts.js';
import { capitalize, formatList } from '../../model/text.js';
import { hosts, rollouts, session } from '../../state.js';
import { useAction } from '../hooks.js';

/** The rollouts that are running, paused or halted. */
export function Rollouts() {
  return (
    <>
      {activeRollouts(rollouts.value, hosts.value).map((progress) => (
        <RolloutStatus key={progress.rollout.name} progress={progress} />
      ))}
    </>
  );
}

const ACTIONS_BY_STATE: Readonly<Record<string, readonly RolloutAction[]>> = {
  running: ['pause', 'abort'],
  paused: ['resume', 'abort'],
  halted: ['resume'],
};

function RolloutStatus({
  progress: { rollout, hosts: count, done },
}: {
  readonly progress: RolloutProgress;
}) {
  const { name, state, reason, failed, slotHolders } = rollout;
  const { isBusy, error, run } = useAction((action: RolloutAction) => sendRolloutAction(name, action));
  const canWrite = session.value?.access.allows('write', encodeUtf8(ROLLOUTS_PREFIX + name)) === true;
  return (
    <section class="rollout" aria-label={`Rollout of ${name}`}>
      {state === 'halted' ? (
        <details>
          <summary class="failed">
            Rollout of {name} halted{failed !== '' && ` at ${failed}`}
          </summary>
          <p class="output">{displayOutput(reason)}</p>
        </details>
      ) : (
        <>
          <span>
            {state === 'paused' ? 'Rollout paused: ' : 'Rolling out '}
            <b>{name}</b>
          </span>
          <progress max={count} value={done} aria-label="Hosts done" />
          <span>
            {done} of {count} hosts{slotHolders.length > 0 && `, now ${formatList(slotHolders)}`}
          </span>
        </>
      )}
      {canWrite &&
        ACTIONS_BY_STATE[state]?.map((action) => (
          <button key={action} type="button" disabled={isBusy} onClick={() => run(action)}>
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
