import { ROLLOUTS_PREFIX, type RolloutAction } from '../../../fleet/index.js';
import { order } from '../../api/rollouts.js';
import { encoded, shownOutput } from '../../model/bytes.js';
import { capital, few } from '../../model/problems.js';
import { type Course, coursesOf } from '../../model/rollouts.js';
import { hosts, rollouts, session } from '../../state.js';
import { useAction } from '../action.js';

/** The rollouts that are running, or that an operator should know about. */
export function Rollouts() {
  return (
    <>
      {coursesOf(rollouts.value, hosts.value).map((course) => (
        <One key={course.rollout.name} course={course} />
      ))}
    </>
  );
}

const ORDERS: Readonly<Record<string, readonly RolloutAction[]>> = {
  running: ['pause', 'abort'],
  paused: ['resume', 'abort'],
  halted: ['resume'],
};

function One({ course: { rollout, hosts: count, done } }: { readonly course: Course }) {
  const { name, state, reason, holders } = rollout;
  const { isBusy, refusal, run } = useAction((what: RolloutAction) => order(name, what));
  const mayWrite = session.value?.rights.allows('write', encoded(ROLLOUTS_PREFIX + name)) === true;
  // The reason begins with the host that has refused the change; an operator has none.
  const [, host, failure = reason] = /^([^\s:]+): ([\s\S]+)$/.exec(reason) ?? [];
  return (
    <section class="rollout" aria-label={`Rollout of ${name}`}>
      {state === 'halted' ? (
        <details>
          <summary class="bad">
            Rollout of {name} halted{host !== undefined && ` at ${host}`}
          </summary>
          <p class="out">{shownOutput(failure)}</p>
        </details>
      ) : (
        <>
          <span>
            {state === 'paused' ? 'Rollout paused: ' : 'Rolling out '}
            <b>{name}</b>
          </span>
          <progress max={count} value={done} aria-label="Hosts done" />
          <span>
            {done} of {count} hosts{holders.length > 0 && `, now ${few(holders)}`}
          </span>
        </>
      )}
      {mayWrite &&
        ORDERS[state]?.map((what) => (
          <button key={what} type="button" disabled={isBusy} onClick={() => run(what)}>
            {capital(what)}
          </button>
        ))}
      {refusal !== '' && (
        <span class="bad" role="alert">
          {refusal}
        </span>
      )}
    </section>
  );
}
