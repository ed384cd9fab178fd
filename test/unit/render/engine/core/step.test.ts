import { describe, expect, it } from 'vitest';
import { afterFailure, NO_RETRIES } from '../../../../../src/render/engine/core/batch.js';
import type { Failure, Reason } from '../../../../../src/render/engine/core/reasons.js';
import type { Reload } from '../../../../../src/render/engine/core/reload.js';
import type { Event, Group, Phase, Work } from '../../../../../src/render/engine/core/state.js';
import { newGroup, step } from '../../../../../src/render/engine/core/step.js';
import type { Finding, Policy } from '../../../../../src/render/engine/core/types.js';
import { at, CHECK_FAILED, change, NOW, POLICY, REJECTED, VERIFY_FAILED, WRITE_FAILED } from './fixtures.js';

const [a, b] = [change('a'), change('b')];
const plain = change('a', { restoreOnFailure: false });
const GROUPED = [a, b].map((one) => ({ ...one, unit: 'g' }));
const SILENT: Policy = { ...POLICY, reload: 'later' };
const UNCHECKED = { type: 'unchecked', dest: 'u', unit: 'u', updates: [] } as const;
const RETRY = { units: ['x'], dueAtMs: NOW };
const FAILED_X = afterFailure(
  NO_RETRIES,
  { changes: [change('x')], batch: undefined, durationMs: 0 },
  { reason: VERIFY_FAILED, cause: 'content' },
  at(),
);
const NO_OUTCOME = { results: [], wakeAtMs: undefined };

function work(more: Partial<Work> = {}): Work {
  return {
    policy: POLICY,
    changes: [a, b],
    batch: undefined,
    unchecked: [],
    beganAtMs: NOW,
    next: 'new',
    results: [],
    isNotified: false,
    ...more,
  };
}

const PLANNING: Phase = { is: 'Planning', due: undefined };
const RECOVERING = { is: 'Recovering', failures: 0 } as const;
const simple = (
  is: 'Checking' | 'Preparing' | 'Journaling' | 'Swapping' | 'Verifying' | 'Activating',
  more?: Partial<Work>,
): Phase => ({ is, work: work(more) });
const admitting = (more?: Partial<Work>): Phase => ({ is: 'Admitting', work: work(more) });
const staging = (more?: Partial<Work>, deadlineMs = NOW): Phase => ({
  is: 'Staging',
  work: work(more),
  deadlineMs,
});
const rollingBack = (failure: Failure, more?: Partial<Work>) =>
  ({ is: 'RollingBack', work: work(more), dests: ['a', 'b'], failure, failures: 0 }) as const;
const RELOADING: Phase = {
  is: 'Reloading',
  work: work({ changes: [] }),
  isRollback: false,
};
const recording = (more?: Partial<Work>) =>
  ({ is: 'Recording', work: work({ changes: [], ...more }), keepsJournal: false, failures: 0 }) as const;
const CONTENT: Failure = { reason: VERIFY_FAILED, cause: 'content' };
const stalled = (retry: Extract<Phase, { failures: number }>): Phase => ({
  is: 'Stalled',
  ...NO_OUTCOME,
  cause: WRITE_FAILED,
  retry,
});

const START: Event = { type: 'Start', isAccepted: false };
const ACCEPT: Event = { type: 'Start', isAccepted: true };
const ERROR: Event = { type: 'Error', reason: WRITE_FAILED };
const CANCELLED: Event = { type: 'Cancelled' };
const planned = (files: readonly Finding[], policy: Policy = POLICY): Event => ({
  type: 'Planned',
  policy,
  files,
  isForced: false,
});
const prepared = (needsReload: boolean): Event => ({ type: 'Prepared', needsReload, pressure: undefined });
const denied = (reason: Reason): Event => ({ type: 'Denied', reason, retryInMs: 500 });
const ended = (
  type: 'Staged' | 'Swapped' | 'Checked' | 'Recorded',
  failures: Record<string, Reason> = {},
): Event => ({
  type,
  failures: new Map(Object.entries(failures)),
});
const RESULTS = {
  accepted: { status: 'active', notified: true },
  rejected: { status: 'rejected', notified: true },
  unreachable: { status: 'rejected', notified: false },
  failed: { status: 'rejected', notified: true, exit: { type: 'exited', code: 1 } },
} as const;
const activated = (result: keyof typeof RESULTS, more: Partial<Reload> = {}): Event => ({
  type: 'Activated',
  reload: {
    reloader: 'web',
    isService: result !== 'failed',
    dests: [],
    purpose: 'change',
    result: { ...RESULTS[result], reason: '', output: '', steps: [] },
    isRuntimeUpdate: false,
    isInterrupted: false,
    beganAtMs: NOW,
    at: 0,
    durationMs: 0,
    ...more,
  },
});
const INTERRUPTED = activated('rejected', { isInterrupted: true });
const RECORDED = ended('Recorded');
const DIAGNOSING: Phase = { is: 'Diagnosing', work: work(), reason: VERIFY_FAILED };
const CHECKING = simple('Checking', { changes: [], unchecked: [UNCHECKED] });
/** Marks a transition that happens while a reload is due. */
const DUE = true;
const recovered = (isComplete: boolean, isExhausted: boolean, changes = [a, b]): Event => ({
  type: 'Recovered',
  policy: POLICY,
  changes,
  isComplete,
  isExhausted,
});
const JUST_RELOADED = { ...POLICY, reloadedAtMs: NOW - 400 };

/** The state, the files that it works on, the results so far, and what is due later. */
function summary({ state }: Group): string {
  const { results = [], changes = [] } =
    'work' in state ? state.work : { results: 'results' in state ? state.results : [], changes: [] };
  const dueAtMs = 'work' in state ? state.work.resumeAtMs : 'wakeAtMs' in state ? state.wakeAtMs : undefined;
  return [
    `${state.is}(${(state.is === 'RollingBack' ? state.dests : changes.map(({ dest }) => dest)).join()})`,
    ...results.map(
      (result) => `${result.dest}=${result.type}${'reason' in result ? `:${result.reason.code}` : ''}`,
    ),
    ...(dueAtMs === undefined ? [] : [`+${dueAtMs - NOW}ms`]),
    ...('keepsJournal' in state && state.keepsJournal ? ['keeps the journal'] : []),
  ].join(' ');
}

const TRANSITIONS: readonly (readonly [string, Phase, Event, string, boolean?])[] = [
  ['begins', { is: 'Idle', ...NO_OUTCOME }, START, 'Planning()'],

  ['changes', PLANNING, planned([a, b]), 'Preparing(a,b)'],
  ['changes that nothing reloads', PLANNING, planned([a], { ...POLICY, reload: 'never' }), 'Staging(a)'],
  ['changes with --sync-only', PLANNING, planned([a], SILENT), 'Admitting(a)'],
  ['no change', PLANNING, planned([{ dest: 'a', unit: 'a', type: 'unchanged' }]), 'Recording() a=unchanged'],
  ['only a due reload', PLANNING, planned([], POLICY), 'Reloading()', DUE],
  ['a due reload that would come too soon', PLANNING, planned([], JUST_RELOADED), 'Recording()', DUE],
  ['a due reload with --sync-only', PLANNING, planned([], SILENT), 'Recording()', DUE],
  ['a file without a record', PLANNING, planned([UNCHECKED]), 'Checking()'],
  ['a file that passes', CHECKING, ended('Checked'), 'Recording() u=unchanged'],
  ['a file that fails', CHECKING, ended('Checked', { u: CHECK_FAILED }), 'Recording() u=failed:CheckFailed'],
  ['an exception', CHECKING, ERROR, 'Recording() u=failed:WriteFailed'],
  ['a shutdown', CHECKING, CANCELLED, 'Recording()'],

  ['a retry', { is: 'Planning', due: RETRY }, planned([change('x')]), 'Preparing(x)'],

  ['an exception', PLANNING, ERROR, 'Idle() +60000ms'],
  ['a shutdown', PLANNING, CANCELLED, 'Idle()'],

  ['a reload', simple('Preparing'), prepared(true), 'Admitting(a,b)'],
  [
    'a reload too soon',
    simple('Preparing', { policy: JUST_RELOADED }),
    prepared(true),
    'Recording() a=deferred:RateLimited b=deferred:RateLimited +600ms',
  ],
  [
    'a runtime update, however soon',
    simple('Preparing', { policy: JUST_RELOADED }),
    prepared(false),
    'Admitting(a,b)',
  ],
  [
    'a runtime update while a reload is due',
    simple('Preparing', { policy: JUST_RELOADED, changes: [a] }),
    prepared(false),
    'Recording() a=deferred:RateLimited +600ms',
    DUE,
  ],
  [
    'a splay',
    simple('Preparing', { policy: { ...POLICY, splayMs: 50 }, changes: [a] }),
    prepared(true),
    'Recording() a=deferred:RateLimited +50ms',
  ],
  ['an exception', simple('Preparing', { changes: [a] }), ERROR, 'Recording() a=failed:WriteFailed'],
  ['a shutdown', simple('Preparing', { changes: [a] }), CANCELLED, 'Recording() a=deferred:Applying'],

  ['a slot', admitting(), { type: 'Admitted', deadlineMs: NOW }, 'Staging(a,b)'],
  [
    'no slot yet',
    admitting({ changes: [a] }),
    denied({ code: 'RolloutWait', rollout: 'r', detail: '' }),
    'Recording() a=deferred:RolloutWait +500ms',
  ],
  [
    'a paused rollout',
    admitting({ changes: [a] }),
    denied({ code: 'RolloutPaused', rollout: 'r', detail: '' }),
    'Recording() a=skipped:RolloutPaused',
  ],
  [
    'no slot, which a due reload does not need',
    admitting({ changes: [a] }),
    denied({ code: 'RolloutPaused', rollout: 'r', detail: '' }),
    'Reloading() a=skipped:RolloutPaused',
    DUE,
  ],
  ['an exception', admitting({ changes: [a] }), ERROR, 'Recording() a=failed:WriteFailed'],
  ['a shutdown', admitting({ changes: [a] }), CANCELLED, 'Recording() a=deferred:Applying'],

  ['all files', staging(), ended('Staged'), 'Journaling(a,b)'],
  ['one failure', staging(), ended('Staged', { a: CHECK_FAILED }), 'Journaling(b) a=failed:CheckFailed'],
  [
    'one failure in a [[group]]',
    staging({ changes: GROUPED }),
    ended('Staged', { a: CHECK_FAILED }),
    'Recording() a=failed:CheckFailed b=skipped:GroupBlocked',
  ],
  [
    'a main file that may lack another one',
    staging({ changes: [change('a', { hasCombinedCheck: true })] }),
    ended('Staged', { a: CHECK_FAILED }),
    'Recording() a=failedInBatch:CheckFailed',
  ],
  [
    'a slot that has expired',
    staging({ changes: [a] }, NOW - 1),
    ended('Staged'),
    'Recording() a=deferred:Applying +1000ms',
  ],
  ['an exception', staging({ changes: [a] }), ERROR, 'Recording() a=failed:WriteFailed'],
  ['a shutdown', staging({ changes: [a] }), CANCELLED, 'Recording() a=deferred:Applying'],

  ['a durable journal', simple('Journaling'), { type: 'Journaled' }, 'Swapping(a,b)'],
  ['a full disk', simple('Journaling', { changes: [a] }), ERROR, 'Recording() a=failed:WriteFailed'],

  ['all files', simple('Swapping'), ended('Swapped'), 'Verifying(a,b)'],
  [
    'one failure',
    simple('Swapping'),
    ended('Swapped', { a: WRITE_FAILED }),
    'RollingBack(a,b) a=failed:WriteFailed',
  ],
  ['an exception', simple('Swapping'), ERROR, 'RollingBack(a,b)'],

  ['success', simple('Verifying'), { type: 'Verified', failure: undefined }, 'Activating(a,b)'],
  [
    'success, and nothing to reload',
    simple('Verifying', { policy: SILENT }),
    { type: 'Verified', failure: undefined },
    'Recording() a=written b=written',
  ],
  ['a failure', simple('Verifying'), { type: 'Verified', failure: VERIFY_FAILED }, 'RollingBack(a,b)'],
  ['an exception', simple('Verifying'), ERROR, 'RollingBack(a,b)'],
  ['a shutdown', simple('Verifying'), CANCELLED, 'RollingBack(a,b)'],

  ['success', simple('Activating'), activated('accepted'), 'Recording() a=written b=written'],
  ['a rejection', simple('Activating'), activated('rejected'), 'RollingBack(a,b)'],
  ['a service that was not reached', simple('Activating'), activated('unreachable'), 'RollingBack(a,b)'],
  [
    'a failed command',
    simple('Activating', { changes: [plain] }),
    activated('failed'),
    'Recording() a=written',
  ],
  [
    'a failed command, for a file that asks for a rollback',
    simple('Activating', { changes: [plain, b] }),
    activated('failed'),
    'RollingBack(b) a=written',
  ],
  ['an exception', simple('Activating'), ERROR, 'RollingBack(a,b)'],
  [
    'a shutdown',
    simple('Activating', { changes: [a] }),
    INTERRUPTED,
    'Recording() a=deferred:Applying keeps the journal',
  ],

  [
    'files that the service has not seen',
    rollingBack(CONTENT, { policy: { ...POLICY, retries: false } }),
    { type: 'RolledBack' },
    'Recording() a=failedInBatch:VerifyFailed b=failedInBatch:VerifyFailed',
  ],
  ['files that will be retried', rollingBack(CONTENT), { type: 'RolledBack' }, 'Diagnosing(a,b)'],
  [
    'files that somebody else may have had loaded',
    DIAGNOSING,
    { type: 'Verified', failure: undefined },
    'Reloading() a=failedInBatch:VerifyFailed b=failedInBatch:VerifyFailed',
    DUE,
  ],
  [
    'an exception',
    DIAGNOSING,
    ERROR,
    'Recording() a=failedInBatch:VerifyFailed b=failedInBatch:VerifyFailed',
  ],
  ['a shutdown', DIAGNOSING, CANCELLED, 'Recording() a=deferred:Applying b=deferred:Applying'],
  [
    'files that it has seen',
    rollingBack({ reason: REJECTED, cause: 'rejection' }, { isNotified: true, changes: [a] }),
    { type: 'RolledBack' },
    'Reloading() a=failedInBatch:ServiceRejected',
    DUE,
  ],
  [
    'files that are not to blame',
    rollingBack({ reason: WRITE_FAILED, cause: 'none' }, { changes: [b] }),
    { type: 'RolledBack' },
    'Recording() b=deferred:Applying +0ms',
  ],
  [
    'files of which nothing is known',
    rollingBack({ reason: WRITE_FAILED, cause: 'environment' }, { changes: [b] }),
    { type: 'RolledBack' },
    'Recording() b=failed:WriteFailed',
  ],
  ['a full disk', rollingBack(CONTENT, { changes: [a] }), ERROR, 'Stalled() a=skipped:VerifyFailed +1000ms'],

  ['success', RELOADING, activated('accepted'), 'Recording()'],
  ['a failure', RELOADING, activated('rejected'), 'Recording()'],
  ['a failed check', RELOADING, { type: 'Checked', failures: new Map([['a', WRITE_FAILED]]) }, 'Recording()'],
  ['an exception', RELOADING, ERROR, 'Recording()'],
  ['a shutdown', RELOADING, INTERRUPTED, 'Recording()'],

  ['the end', recording({ results: [{ dest: 'a', type: 'written' }] }), RECORDED, 'Idle() a=written'],
  ['the end of a deferred batch', recording({ resumeAtMs: NOW + 7 }), RECORDED, 'Idle() +7ms'],
  [
    'the end, with another batch waiting',
    recording({ results: [{ dest: 'a', type: 'deferred', reason: { code: 'Applying' } }] }),
    RECORDED,
    'Idle() a=deferred:Applying +0ms',
  ],
  [
    'a full disk',
    recording({ results: [{ dest: 'a', type: 'written' }] }),
    ERROR,
    'Stalled() a=failed:WriteFailed +1000ms',
  ],
  [
    'a record that is not saved',
    recording({ results: [{ dest: 'a', type: 'unchanged' }] }),
    ended('Recorded', { a: WRITE_FAILED }),
    'Idle() a=failed:WriteFailed',
  ],

  ['all files new', RECOVERING, recovered(true, false), 'Verifying(a,b)'],
  ['some files new', RECOVERING, recovered(false, false), 'RollingBack(a,b)'],
  ['too many interruptions', RECOVERING, recovered(true, true), 'RollingBack(a,b)'],
  [
    'too many interruptions, and no rollback',
    RECOVERING,
    recovered(true, true, [plain]),
    'Recording() a=written',
  ],
  ['a mount that hangs', RECOVERING, ERROR, 'Stalled() +1000ms'],

  ['a retry', stalled(rollingBack(CONTENT)), START, 'RollingBack(a,b)'],
  ['an operator who prefers the new files', stalled(rollingBack(CONTENT)), ACCEPT, 'Recovering()'],
  ['an operator, who cannot skip the recovery', stalled(RECOVERING), ACCEPT, 'Recovering()'],
];

const inState = (state: Phase): Group => ({
  ...newGroup(false),
  state,
  retries: JSON.stringify(state).includes('"x"') ? FAILED_X : NO_RETRIES,
});

describe('step', () => {
  it.each(
    TRANSITIONS.map(
      ([what, state, event, next, isDue = false]) =>
        [state.is, event.type, what, state, event, next, isDue] as const,
    ),
  )('%s on %s: %s', (_is, _type, _what, state, event, next, isDue) => {
    expect(summary(step(inState(state), event, at(NOW, isDue)))).toBe(next);
  });

  it('has no transitions but those in the table', () => {
    const listed = new Set(TRANSITIONS.map(([, state, event]) => `${state.is} ${event.type}`));
    for (const [, state] of TRANSITIONS)
      for (const [, , event] of TRANSITIONS)
        if (!listed.has(`${state.is} ${event.type}`))
          expect(() => step(inState(state), event, at()), `${state.is} ${event.type}`).toThrow(
            "doesn't expect",
          );
  });

  it('begins with the recovery of a journal', () => {
    expect(step(newGroup(true), START, at()).state.is).toBe('Recovering');
  });

  it.each<[string, keyof typeof RESULTS, readonly number[]]>([
    ['has failed', 'failed', [1_000, 2_000, 4_000]],
    ['was rejected', 'rejected', [60_000, 120_000, 240_000]],
  ])('repeats a reload that %s with a backoff, and not earlier', (_what, result, expected) => {
    let group = newGroup(false);
    let nowMs = NOW;
    const run = (...events: readonly Event[]): void => {
      for (const event of events) group = step(group, event, at(nowMs, DUE));
    };
    const delays = expected.map(() => {
      run(START, planned([]), activated(result), RECORDED);
      // Another reconcile in between only goes as far as Recording.
      run(START, planned([]), RECORDED);
      const delayMs = (group.state.is === 'Idle' ? (group.state.wakeAtMs ?? 0) : 0) - nowMs;
      nowMs += delayMs;
      return delayMs;
    });
    expect(delays).toEqual(expected);
  });

  it('keeps backing off while the restored files fail too, however many changes are rolled back', () => {
    const failed = activated('failed');
    let group = newGroup(false);
    const delays = [1, 2, 3].map(() => {
      group = { ...group, state: simple('Activating') };
      for (const event of [failed, { type: 'RolledBack' } as const, failed])
        group = step(group, event, at(NOW, DUE));
      return group.reload.retryAtMs - NOW;
    });
    expect(delays).toEqual([1_000, 2_000, 4_000]);
  });

  it('repeats a stalled step with a backoff', () => {
    let group = newGroup(true);
    const delays = [1, 2, 3].map(() => {
      group = step(step(group, START, at()), ERROR, at());
      return summary(group);
    });
    expect(delays).toEqual(['Stalled() +1000ms', 'Stalled() +2000ms', 'Stalled() +4000ms']);
  });
});
