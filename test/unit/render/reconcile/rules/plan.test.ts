import { expect, test } from 'vitest';
import { type PlanInput, plan } from '../../../../../src/render/reconcile/rules/plan.ts';
import { afterFailure, NO_RETRIES } from '../../../../../src/render/reconcile/rules/retries.ts';
import { at, change, NOW, VERIFY_FAILED, WRITE_FAILED } from './fixtures.ts';

/** `x` has failed alone. */
const retries = afterFailure(
  NO_RETRIES,
  { changes: [change('x')], batch: undefined, durationMs: 0 },
  { reason: VERIFY_FAILED, cause: 'content' },
  at(),
);
const [a, x] = [change('a'), change('x')];
const due = { changesets: ['x'], dueAtMs: NOW };
const corrected = change('x', { digest: '2' });
const failed = { dest: 'f', changeset: 'f', type: 'failed', reason: WRITE_FAILED } as const;

test.each<[string, Partial<PlanInput>, string]>([
  ['a failure drops only its file', { files: [a, failed] }, 'a | f=failed | then new'],
  [
    'a failure blocks its [[group]], and no other file',
    { files: [a, change('g', { changeset: 'f' }), failed] },
    'a | f=failed g=skipped | then new',
  ],
  ['a failed change is not tried again early', { files: [a, x] }, 'a | x=failedInBatch | then new'],
  ['a failed change is tried when it is due', { files: [x], due }, 'x |  | then new'],
  ['a new change precedes a retry, once', { files: [a, x], due }, 'a | x=failedInBatch | then retry'],
  [
    'a retry that was passed over goes first',
    { files: [a, x], due, first: 'retry' },
    'x | a=deferred | then new',
  ],
  [
    'a correction is kept apart from healthy files',
    { files: [a, corrected] },
    'a | x=deferred | then correction',
  ],
  [
    'an operator may ask for a failed change',
    { files: [a, change('x', { request: 'retry' })] },
    'a,x |  | then new',
  ],
  [
    'a new change takes along all of a [[group]]',
    { files: [change('a', { changeset: 'x' }), x] },
    'a,x |  | then new',
  ],
])('%s', (_what, input, expected) => {
  const { changes, results, next } = plan(
    { files: [], retries, due: undefined, first: 'new', ...input },
    at(),
  );
  const others = results.map(({ dest, type }) => `${dest}=${type}`).join(' ');
  expect(`${changes.map(({ dest }) => dest).join()} | ${others} | then ${next}`).toBe(expected);
});

test.each<[string, Partial<PlanInput>]>([
  ['no longer differs', { files: [{ dest: 'x', changeset: 'x', type: 'unchanged' }] }],
  ['is due, but has left the group', { due }],
])('a failed change is forgotten if it %s', (_what, input) => {
  expect(plan({ files: [], retries, due: undefined, first: 'new', ...input }, at()).retries).toBe(NO_RETRIES);
});
