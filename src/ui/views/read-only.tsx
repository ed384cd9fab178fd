import { useRef } from 'preact/hooks';
import { session } from '../state.ts';

const CREATE_ROOT = 'confetctl user add root\nconfetctl user grant-role root root\nconfetctl auth enable';

/** Says how to get the right to change keys. */
export function ReadOnlyHelp() {
  switch (session.value?.readOnlyReason) {
    case 'needs link':
      return (
        <p>
          To change keys, open the link that <code>npm start</code> or <code>confetd --demo</code> has
          printed. Each start prints a new one.
        </p>
      );
    case 'needs users':
      return (
        <>
          <p>
            To change keys here, create a user and sign in. From then on, every client needs a user, including
            root's scripts and backups by cron: give them <code>ETCDCTL_USER=NAME:PASSWORD</code>.
          </p>
          <pre class="output setup">{CREATE_ROOT}</pre>
        </>
      );
    case 'no quorum':
      return <p>No key can be changed until the cluster has a leader again.</p>;
    case undefined:
      return (
        <p>
          To change keys, your role needs a permission, which root grants with{' '}
          <code>confetctl role grant-permission ROLE readwrite KEY</code>.
        </p>
      );
  }
}

/** The header's note that nothing can be changed. A click explains it. */
export function ReadOnlyButton() {
  const dialog = useRef<HTMLDialogElement>(null);
  return (
    <>
      <button type="button" class="current-user text muted" onClick={() => dialog.current?.showModal()}>
        Read-only
      </button>
      <dialog ref={dialog} aria-labelledby="read-only">
        <h2 id="read-only">This page can't change keys</h2>
        <ReadOnlyHelp />
        <form method="dialog">
          <button type="submit">Close</button>
        </form>
      </dialog>
    </>
  );
}
