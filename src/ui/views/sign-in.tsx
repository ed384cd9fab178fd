import { signIn } from '../api/session.js';
import { reconnect } from '../live.js';
import { session } from '../state.js';
import { Refusal, useAction } from './action.js';
import { messageOf } from './message-of.js';

/** Shown instead of everything else while authentication is on and nobody is signed in. */
export function SignIn() {
  const { isBusy, refusal, run } = useAction(async (form: HTMLFormElement) => {
    const [user = '', password = ''] = Array.from(form.querySelectorAll('input'), ({ value }) => value);
    await signIn(user, password);
    reconnect();
  });
  return (
    <section>
      <h1>Sign in to see this cluster</h1>
      {session.value?.hasEnded && (
        <p>Your session has ended, because you were away or confetd was restarted.</p>
      )}
      <p class="soft">With a user of the cluster, as for confetctl and etcdctl.</p>
      <form
        class="sign-in"
        onSubmit={(event) => {
          event.preventDefault();
          run(event.currentTarget);
        }}
      >
        <label>
          User <input name="user" autocomplete="username" required />
        </label>
        <label>
          Password <input name="password" type="password" autocomplete="current-password" required />
        </label>
        <Refusal text={refusal} />
        <button type="submit" class="main" disabled={isBusy}>
          Sign in
        </button>
      </form>
    </section>
  );
}

/** Shown instead of everything else if the host refuses the account that runs the browser. */
export function AccessDenied({ refusal }: { readonly refusal: Error }) {
  return (
    <section>
      <h1>Access denied</h1>
      <Refusal text={messageOf(refusal)} />
      <button type="button" class="main" onClick={reconnect}>
        Try again
      </button>
    </section>
  );
}
