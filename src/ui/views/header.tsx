import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { stateText } from '../../proto/index.ts';
import { reconnect } from '../live.ts';
import { type Badge, mostSevere } from '../model/badges.ts';
import { problemCount, warningCount } from '../model/headline.ts';
import { hasCritical } from '../model/problems.ts';
import { clockTime } from '../model/time.ts';
import { route } from '../route.ts';
import { signOut } from '../sign-out.ts';
import {
  cluster,
  clusterView,
  connection,
  findings,
  hosts,
  localStatus,
  servingHost,
  session,
} from '../state.ts';
import { StatusBadge } from './badge.tsx';
import { hasModifier } from './controls.tsx';
import { Rollouts } from './hosts/rollouts.tsx';
import { ReadOnlyButton } from './read-only.tsx';

/** The navigation, the current user and the help button. */
export function Header() {
  const { view } = route.value;
  return (
    <header>
      <b>confetd</b>
      <nav aria-label="Pages">
        <a href="#hosts" aria-current={view === 'keys' || view === 'cluster' ? undefined : 'page'}>
          Hosts
          <Counts />
        </a>
        <a href="#keys" aria-current={view === 'keys' ? 'page' : undefined}>
          Keys
        </a>
        <a href="#cluster" aria-current={view === 'cluster' ? 'page' : undefined}>
          Cluster
        </a>
      </nav>
      <span class="align-end row">
        <CurrentUser />
        <Help />
      </span>
    </header>
  );
}

/** The numbers of the cards of problems and of warnings. */
function Counts() {
  const { problems, warnings } = findings.value;
  const states = problems.map(({ occurrences: [{ state }] }) => (state === 'warning' ? 'failed' : state));
  const badge = problems.some(hasCritical) ? 'critical' : states.length > 0 ? mostSevere(states) : 'offline';
  const counts = [
    { badge, noun: 'problem', count: problemCount(hosts.value, problems) },
    { badge: 'warning', noun: 'warning', count: warningCount(warnings) },
  ] as const;
  return (
    <>
      {counts
        .filter(({ count }) => count > 0)
        .map(({ badge, noun, count }) => (
          <StatusBadge key={noun} badge={badge}>
            {count}
            <span class="sr-only">{count === 1 ? noun : `${noun}s`}</span>
          </StatusBadge>
        ))}
    </>
  );
}

function CurrentUser() {
  const { value: currentSession } = session;
  if (currentSession === undefined || (currentSession.isAuthEnabled && currentSession.user === undefined))
    return null;
  if (!currentSession.isAuthEnabled) return currentSession.access.canWrite ? null : <ReadOnlyButton />;
  return (
    <>
      <span class="current-user muted">{currentSession.user || 'signed in by certificate'}</span>
      {currentSession.user !== '' && (
        <button type="button" onClick={() => void signOut()}>
          Sign out
        </button>
      )}
    </>
  );
}

/** The line below the header: the cluster's status and rollouts, or a warning that the connection is lost. */
export function StatusLine() {
  const { state } = connection.value;
  if (state === 'lost') return <ConnectionLost />;
  const { value: status } = cluster;
  if (status === undefined) return null;
  const { length: count } = status.members;
  const offline = clusterView.value?.members.filter(({ isConnected }) => !isConnected).length ?? 0;
  const entries = [
    ['Served by', servingHost.value],
    ['Leader', status.leader === '' ? 'none' : status.leader],
    ['Members', offline === 0 ? String(count) : `${count - offline} of ${count}`],
    ['Revision', status.revision.toLocaleString('en')],
  ] as const;
  return (
    <section class="status" aria-label="Status of the cluster">
      <div>
        <dl>
          {entries.map(([name, value]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd class={name === 'Leader' && status.leader === '' ? 'failed' : undefined}>{value}</dd>
            </div>
          ))}
        </dl>
        <Rollouts />
      </div>
    </section>
  );
}

function ConnectionLost() {
  const { since, retryAt, isStoreDown } = connection.value;
  const time = useSignal(Date.now());
  useEffect(() => {
    const timer = setInterval(() => {
      time.value = Date.now();
    }, 1_000);
    return () => clearInterval(timer);
  }, []);
  const seconds = Math.ceil((retryAt - time.value) / 1_000);
  // Without a renderer's status, only the name of a member is known, which a store proxy isn't.
  const host = localStatus.value?.host ?? location.host;
  return (
    <div class="status lost" role="alert">
      <div>
        <span>
          <b>
            No connection to {isStoreDown ? 'the store' : host} since {clockTime(since, time.value)}.
          </b>{' '}
          {isStoreDown && `${host} answers. `}This page may be out of date. Hosts keep their current files.
        </span>
        <span class="align-end row">
          <span class="muted">{seconds > 0 ? `Retrying in ${seconds} s` : 'Reconnecting …'}</span>
          <button type="button" onClick={reconnect}>
            Retry now
          </button>
        </span>
      </div>
    </div>
  );
}

const BADGE_DESCRIPTIONS: readonly (readonly [Badge, string])[] = [
  ['up_to_date', 'The file matches its keys'],
  ['pending', 'A new version is waiting for a rollout slot, a check or a reload'],
  ['failed', 'The new version could not be applied'],
  ['blocked', 'A safety check keeps the old file'],
  ['paused', 'An operator has stopped updates'],
  ['offline', 'The host has stopped reporting, so the state of its files is unknown'],
  ['critical', 'A problem needs attention at once, even if the files are up to date'],
];

function Help() {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      const isTyping = event.target instanceof Element && event.target.matches('input, textarea');
      if (isTyping || hasModifier(event) || document.querySelector('dialog[open]')) return;
      if (event.key === '?') dialog.current?.showModal();
      if (event.key !== '/') return;
      event.preventDefault();
      document.querySelector<HTMLInputElement>('input[type=search]')?.focus();
    };
    document.addEventListener('keydown', onKeyDown);
    return () => document.removeEventListener('keydown', onKeyDown);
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
        <h2 id="help">Keyboard shortcuts and states</h2>
        <div class="help">
          <kbd>/</kbd>
          <span>Search this page</span>
          <kbd>Tab</kbd>
          <span>Move to the next problem</span>
          <span>
            <kbd>←</kbd> <kbd>→</kbd> <kbd>↑</kbd> <kbd>↓</kbd>
          </span>
          <span>
            Move between the files of all hosts; <kbd>Enter</kbd> opens one
          </span>
          <kbd>?</kbd>
          <span>Show this help</span>
          {BADGE_DESCRIPTIONS.map(([badge, description]) => (
            <>
              <StatusBadge badge={badge}>{stateText(badge)}</StatusBadge>
              <span>{description}</span>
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
