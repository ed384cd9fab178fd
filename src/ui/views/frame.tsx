import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { signOut } from '../api/session.js';
import { reconnect } from '../live.js';
import { type Mark, WORDS } from '../model/marks.js';
import { clockTime } from '../model/time.js';
import { route } from '../route.js';
import { cluster, connection, hosts, problems, session } from '../state.js';
import { hasModifier } from './action.js';
import { Rollouts } from './hosts/rollouts.js';
import { Marked } from './mark.js';

/** The top of the page. */
export function Header() {
  const { view } = route.value;
  const { size: failed } = new Set(
    problems.value.flatMap(({ mark, dests }) => (mark === 'bad' ? dests : [])),
  );
  return (
    <header>
      <b>confetd</b>
      <nav aria-label="Pages">
        <a href="#hosts" aria-current={view === 'keys' ? undefined : 'page'}>
          Hosts
          {failed > 0 && (
            <Marked mark="bad">
              {failed}
              <span class="vh">failed</span>
            </Marked>
          )}
        </a>
        <a href="#keys" aria-current={view === 'keys' ? 'page' : undefined}>
          Keys
        </a>
      </nav>
      <span class="push row">
        <Who />
        <Help />
      </span>
    </header>
  );
}

function Who() {
  const { value: current } = session;
  if (current === undefined || (current.isSecured && current.user === undefined)) return null;
  if (!current.isSecured) return <span class="who soft">You can look, not change</span>;
  return (
    <>
      <span class="who soft">{current.user || 'signed in by certificate'}</span>
      {current.user !== '' && (
        <button
          type="button"
          onClick={() => {
            signOut();
            reconnect();
          }}
        >
          Sign out
        </button>
      )}
    </>
  );
}

/** The line below the header: the cluster, or that the connection is lost. */
export function StatusLine() {
  const { state } = connection.value;
  if (state === 'lost') return <Lost />;
  const { value: found } = cluster;
  if (found === undefined) return null;
  const { length: count } = found.members;
  const silent = hosts.value.filter(({ host }) => !host.isAlive && found.members.includes(host.name)).length;
  const entries = [
    ['Served by', found.name],
    ['Leader', found.leader === '' ? 'none' : found.leader],
    ['Members', silent === 0 ? String(count) : `${count - silent} of ${count}`],
    ['Revision', found.revision.toLocaleString('en')],
  ] as const;
  return (
    <div class="status">
      <div>
        <dl>
          {entries.map(([name, value]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd class={value === 'none' ? 'bad' : undefined}>{value}</dd>
            </div>
          ))}
        </dl>
        <Rollouts />
      </div>
    </div>
  );
}

function Lost() {
  const { since, retryAt } = connection.value;
  const time = useSignal(Date.now());
  useEffect(() => {
    const timer = setInterval(() => {
      time.value = Date.now();
    }, 1_000);
    return () => clearInterval(timer);
  }, []);
  const seconds = Math.ceil((retryAt - time.value) / 1_000);
  const host = cluster.value?.name || location.host;
  return (
    <div class="status lost" role="alert">
      <div>
        <span>
          <b>
            No connection to {host} since {clockTime(since, time.value)}.
          </b>{' '}
          What you see is from then. Hosts go on with the files they have.
        </span>
        <span class="push row">
          <span class="soft">{seconds > 0 ? `Tries again in ${seconds} s` : 'Trying …'}</span>
          <button type="button" onClick={reconnect}>
            Try now
          </button>
        </span>
      </div>
    </div>
  );
}

const MEANINGS: readonly (readonly [Mark, string])[] = [
  ['ok', 'The file is what its keys say'],
  ['wait', 'A new version is due: it waits for its turn, its check or its reload'],
  ['bad', 'The new version was refused'],
  ['hand', 'Somebody changed the file on the host'],
  ['gone', 'The host has stopped reporting, so nobody knows'],
  ['held', 'confetd leaves the file as it is, on purpose'],
];

function Help() {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const listen = (event: KeyboardEvent) => {
      const isTyping = event.target instanceof Element && event.target.matches('input, textarea');
      if (isTyping || hasModifier(event) || document.querySelector('dialog[open]')) return;
      if (event.key === '?') dialog.current?.showModal();
      if (event.key !== '/') return;
      event.preventDefault();
      document.querySelector<HTMLInputElement>('input[type=search]')?.focus();
    };
    document.addEventListener('keydown', listen);
    return () => document.removeEventListener('keydown', listen);
  }, []);
  return (
    <>
      <button
        type="button"
        aria-label="Help"
        aria-keyshortcuts="?"
        onClick={() => dialog.current?.showModal()}
      >
        ?
      </button>
      <dialog ref={dialog} aria-labelledby="help">
        <h2 id="help">Keys and marks</h2>
        <div class="help">
          <kbd>/</kbd>
          <span>Search what is on this page</span>
          <kbd>Tab</kbd>
          <span>From one problem to the next</span>
          <span>
            <kbd>←</kbd> <kbd>→</kbd> <kbd>↑</kbd> <kbd>↓</kbd>
          </span>
          <span>
            Through the files of all hosts, <kbd>Enter</kbd> opens one
          </span>
          <kbd>?</kbd>
          <span>This help</span>
          {MEANINGS.map(([mark, meaning]) => (
            <>
              <Marked mark={mark}>{WORDS[mark]}</Marked>
              <span>{meaning}</span>
            </>
          ))}
        </div>
        <form method="dialog">
          <button type="submit">Close</button>
        </form>
      </dialog>
    </>
  );
}
