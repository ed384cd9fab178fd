import { signIn } from '../api/session.ts';
import { reconnect } from '../live.ts';
import { startSession } from '../sign-out.ts';
import { isSignInDown, session } from '../state.ts';
import { ErrorAlert } from './controls.tsx';
import { errorMessage, useAction } from './hooks.ts';

/** Replaces the page's content while authentication is on and nobody is signed in. */
export function SignIn() {
  const { isBusy, error, run } = useAction(async (form: HTMLFormElement) => {
    const [user = '', password = ''] = Array.from(form.querySelectorAll('input'), ({ value }) => value);
    await signIn(user, password);
    startSession(user);
  });
  if (isSignInDown.value)
    return (
      <section>
        <h1>The state of the files can't be shown</h1>
        <p>The cluster has no leader, and nobody can sign in without one. Hosts keep their current files.</p>
        <p class="muted">
          To see a host's present state, run <code>sudo confetctl status</code> there.
        </p>
      </section>
    );
  return (
    <section>
      <h1>Sign in to see this cluster</h1>
      {session.value?.isExpired && (
        <p>
          Your session has expired or was ended, such as by a change of your password or a restart of confetd.
        </p>
      )}
      <p class="muted">Use the same user name and password as for confetctl and etcdctl.</p>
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
        <ErrorAlert text={error} />
        <button type="submit" class="primary" disabled={isBusy}>
          Sign in
        </button>
      </form>
    </section>
  );
}

/** Replaces the page's content if the host denies access to the local account that runs the browser. */
export function AccessDenied({ error }: { readonly error: Error }) {
  return (
    <section>
      <h1>Access denied</h1>
      <ErrorAlert text={errorMessage(error)} />
      <button type="button" class="primary" onClick={reconnect}>
        Try again
      </button>
    </section>
  );
}

/** Replaces the whole page from the click on "Sign out" until the host responds. */
export function SignedOut() {
  return (
    <main>
      <h1>You are signed out</h1>
      <p role="status">The form to sign in appears as soon as {location.host} responds.</p>
    </main>
  );
}
