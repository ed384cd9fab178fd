import { describe, expect, it } from 'vitest';
import type { Reason } from '../../../../../src/render/engine/core/reasons.js';
import type { Activation, Event, Group, State, Work } from '../../../../../src/render/engine/core/state.js';
import { newGroup, step } from '../../../../../src/render/engine/core/step.js';
import type { Evaluation, Failure, Policy } from '../../../../../src/render/engine/core/types.js';
import {
  at,
  CHECK_FAILED,
  change,
  NOW,
  POLICY,
  REJECTED,
  RELOAD_FAILED,
  VERIFY_FAILED,
  WRITE_FAILED,
} from './fixtures.js';

const [a, b] = [change('a'), change('b')];
const plain = change('a', { restoreOnFailure: false });
const ATOMIC = { ...POLICY, isAtomic: true };
const SILENT = { ...POLICY, reloads: false };
const NO_OUTCOME = { results: [], wakeAtMs: undefined };

function work(more: Partial<Work> = {}): Work {
  return {
    policy: POLICY,
    changes: [a, b],
    isRetry: false,
    next: 'new',
    results: [],
    isReloadDue: false,
    isNotified: false,
    ...more,
  };
}

const PLANNING: State = { is: 'Planning', retry: [] };
const RECOVERING = { is: 'Recovering', failures: 0 } as const;
const simple = (
  is: 'Preparing' | 'Journaling' | 'Swapping' | 'Verifying' | 'Activating',
  more?: Partial<Work>,
): State => ({ is, work: work(more) });
const admitting = (more?: Partial<Work>): State => ({ is: 'Admitting', work: work(more) });
const staging = (more?: Partial<Work>, deadlineMs = NOW): State => ({
  is: 'Staging',
  work: work(more),
  deadlineMs,
});
const rollingBack = (failure: Failure, more?: Partial<Work>) =>
  ({ is: 'RollingBack', work: work(more), dests: ['a', 'b'], failure, failures: 0 }) as const;
const RELOADING: State = {
  is: 'Reloading',
  work: work({ changes: [], isReloadDue: true }),
  isRollback: false,
};
const recording = (more?: Partial<Work>) =>
  ({ is: 'Recording', work: work({ changes: [], ...more }), keepsJournal: false, failures: 0 }) as const;
const CONTENT: Failure = { reason: VERIFY_FAILED, blame: 'content' };
const stalled = (retry: Extract<State, { failures: number }>): State => ({
  is: 'Stalled',
  outcome: NO_OUTCOME,
  cause: WRITE_FAILED,
  retry,
});

const START: Event = { type: 'Start', isAccepted: false };
const ACCEPT: Event = { type: 'Start', isAccepted: true };
const ERROR: Event = { type: 'Error', reason: WRITE_FAILED };
const CANCELLED: Event = { type: 'Cancelled' };
const planned = (files: readonly Evaluation[], policy: Policy = POLICY, isReloadDue = false): Event => ({
  type: 'Planned',
  policy,
  files,
  isReloadDue,
  isForced: false,
});
const prepared = (needsReload: boolean): Event => ({ type: 'Prepared', needsReload, pressure: undefined });
const denied = (reason: Reason): Event => ({ type: 'Denied', reason, retryInMs: 500 });
const ended = (type: 'Staged' | 'Swapped', failures: Record<string, Reason> = {}): Event => ({
  type,
  failures: new Map(Object.entries(failures)),
});
const activated = (result: Activation['result']): Event => ({
  type: 'Activated',
  activation: { result, beganAtMs: NOW },
});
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
    'work' in state ? state.work : { results: 'outcome' in state ? state.outcome.results : [], changes: [] };
  const dueAtMs =
    'work' in state ? state.work.resumeAtMs : 'outcome' in state ? state.outcome.wakeAtMs : undefined;
  return [
    `${state.is}(${(state.is === 'RollingBack' ? state.dests : changes.map(({ dest }) => dest)).join()})`,
    ...results.map(
      (result) => `${result.dest}=${result.type}${'reason' in result ? `:${result.reason.code}` : ''}`,
    ),
    ...(dueAtMs === undefined ? [] : [`+${dueAtMs - NOW}ms`]),
    ...('keepsJournal' in state && state.keepsJournal ? ['keeps the journal'] : []),
  ].join(' ');
}

const TRANSITIONS: readonly (readonly [string, State, Event, string])[] = [
  ['begins', { is: 'Idle', outcome: NO_OUTCOME }, START, 'Planning()'],

  ['changes', PLANNING, planned([a, b]), 'Preparing(a,b)'],
  ['changes that nothing reloads', PLANNING, planned([a], SILENT), 'Staging(a)'],
  ['no change', PLANNING, planned([{ dest: 'a', type: 'unchanged' }]), 'Recording() a=unchanged'],
  ['only a due reload', PLANNING, planned([], POLICY, true), 'Reloading()'],
  ['a due reload that would come too soon', PLANNING, planned([], JUST_RELOADED, true), 'Recording()'],
  ['a due reload with --sync-only', PLANNING, planned([], SILENT, true), 'Recording()'],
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
    simple('Preparing', { policy: JUST_RELOADED, changes: [a], isReloadDue: true }),
    prepared(false),
    'Recording() a=deferred:RateLimited +600ms',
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
    denied({ code: 'RolloutPaused', rollout: 'r' }),
    'Recording() a=skipped:RolloutPaused',
  ],
  [
    'no slot, which a due reload does not need',
    admitting({ changes: [a], isReloadDue: true }),
    denied({ code: 'RolloutPaused', rollout: 'r' }),
    'Reloading() a=skipped:RolloutPaused',
  ],
  ['an exception', admitting({ changes: [a] }), ERROR, 'Recording() a=failed:WriteFailed'],
  ['a shutdown', admitting({ changes: [a] }), CANCELLED, 'Recording() a=deferred:Applying'],

  ['all files', staging(), ended('Staged'), 'Journaling(a,b)'],
  ['one failure', staging(), ended('Staged', { a: CHECK_FAILED }), 'Journaling(b) a=failed:CheckFailed'],
  [
    'one failure in a [[group]]',
    staging({ policy: ATOMIC }),
    ended('Staged', { a: CHECK_FAILED }),
    'Recording() a=failed:CheckFailed b=skipped:GroupBlocked',
  ],
  [
    'a main file that may lack another one',
    staging({ changes: [change('a', { hasJointCheck: true })] }),
    ended('Staged', { a: CHECK_FAILED }),
    'Recording() a=suspect:CheckFailed',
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

  ['success', simple('Activating'), activated({ type: 'accepted' }), 'Recording() a=written b=written'],
  [
    'a rejection',
    simple('Activating'),
    activated({ type: 'rejected', reason: REJECTED }),
    'RollingBack(a,b)',
  ],
  [
    'a service that was not reached',
    simple('Activating'),
    activated({ type: 'unreachable', reason: REJECTED }),
    'RollingBack(a,b)',
  ],
  [
    'a failed command',
    simple('Activating', { changes: [plain] }),
    activated({ type: 'failed', reason: RELOAD_FAILED }),
    'Recording() a=written',
  ],
  [
    'a failed command, for a file that asks for a rollback',
    simple('Activating', { changes: [plain, b] }),
    activated({ type: 'failed', reason: RELOAD_FAILED }),
    'RollingBack(b) a=written',
  ],
  ['an exception', simple('Activating'), ERROR, 'RollingBack(a,b)'],
  [
    'a shutdown',
    simple('Activating', { changes: [a] }),
    CANCELLED,
    'Recording() a=deferred:Applying keeps the journal',
  ],

  [
    'files that the service has not seen',
    rollingBack(CONTENT),
    { type: 'RolledBack' },
    'Recording() a=suspect:VerifyFailed b=suspect:VerifyFailed',
  ],
  [
    'files that it has seen',
    rollingBack({ reason: REJECTED, blame: 'rejection' }, { isNotified: true, changes: [a] }),
    { type: 'RolledBack' },
    'Reloading() a=suspect:ServiceRejected',
  ],
  [
    'files that are not to blame',
    rollingBack({ reason: WRITE_FAILED, blame: 'none' }, { changes: [b] }),
    { type: 'RolledBack' },
    'Recording() b=deferred:Applying +0ms',
  ],
  [
    'files of which nothing is known',
    rollingBack({ reason: WRITE_FAILED, blame: 'environment' }, { changes: [b] }),
    { type: 'RolledBack' },
    'Recording() b=failed:WriteFailed',
  ],
  ['a full disk', rollingBack(CONTENT, { changes: [a] }), ERROR, 'Stalled() a=skipped:VerifyFailed +1000ms'],

  ['success', RELOADING, activated({ type: 'accepted' }), 'Recording()'],
  ['a failure', RELOADING, activated({ type: 'rejected', reason: REJECTED }), 'Recording()'],
  ['an exception', RELOADING, ERROR, 'Recording()'],
  ['a shutdown', RELOADING, CANCELLED, 'Recording()'],

  [
    'the end',
    recording({ results: [{ dest: 'a', type: 'written' }] }),
    { type: 'Recorded' },
    'Idle() a=written',
  ],
  ['the end of a deferred batch', recording({ resumeAtMs: NOW + 7 }), { type: 'Recorded' }, 'Idle() +7ms'],
  [
    'the end, with another batch waiting',
    recording({ results: [{ dest: 'a', type: 'deferred', reason: { code: 'Applying' } }] }),
    { type: 'Recorded' },
    'Idle() a=deferred:Applying +0ms',
  ],
  [
    'a full disk',
    recording({ results: [{ dest: 'a', type: 'written' }] }),
    ERROR,
    'Stalled() a=written +1000ms',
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

const inState = (state: State): Group => ({ ...newGroup(false), state });

describe('step', () => {
  it.each(
    TRANSITIONS.map(
      ([what, state, event, next]) => [state.is, event.type, what, state, event, next] as const,
    ),
  )('%s on %s: %s', (_is, _type, _what, state, event, next) => {
    expect(summary(step(inState(state), event, at()))).toBe(next);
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

  it.each<[string, Activation['result'], readonly number[]]>([
    ['has failed', { type: 'failed', reason: RELOAD_FAILED }, [1_000, 2_000, 4_000]],
    ['was rejected', { type: 'rejected', reason: REJECTED }, [60_000, 120_000, 240_000]],
  ])('repeats a reload that %s with a backoff, and not earlier', (_what, result, expected) => {
    let group = newGroup(false);
    let nowMs = NOW;
    const run = (...events: readonly Event[]): void => {
      for (const event of events) group = step(group, event, at(nowMs));
    };
    const delays = expected.map(() => {
      run(START, planned([], POLICY, true), activated(result), { type: 'Recorded' });
      // Another reconcile in between only goes as far as Recording.
      run(START, planned([], POLICY, true), { type: 'Recorded' });
      const delayMs = (group.state.is === 'Idle' ? (group.state.outcome.wakeAtMs ?? 0) : 0) - nowMs;
      nowMs += delayMs;
      return delayMs;
    });
    expect(delays).toEqual(expected);
  });

  it('keeps backing off while the restored files fail too, however many changes are rolled back', () => {
    const failed = activated({ type: 'failed', reason: RELOAD_FAILED });
    let group = newGroup(false);
    const delays = [1, 2, 3].map(() => {
      group = { ...group, state: simple('Activating') };
      for (const event of [failed, { type: 'RolledBack' } as const, failed]) group = step(group, event, at());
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
