import { expect, it } from 'vitest';
import { afterFailure, NO_RETRIES } from '../../../../../src/render/engine/core/batch.js';
import { type PlanInput, plan } from '../../../../../src/render/engine/core/plan.js';
import { at, change, NOW, REJECTED, VERIFY_FAILED, WRITE_FAILED } from './fixtures.js';

/** `x` has failed alone. */
const retries = afterFailure(
  NO_RETRIES,
  { changes: [change('x')], isRetry: false, isAtomic: false },
  { reason: VERIFY_FAILED, blame: 'content' },
  at(),
);
const [a, x] = [change('a'), change('x')];
const corrected = change('x', { digest: '2' });
const failed = { dest: 'f', type: 'failed', reason: WRITE_FAILED } as const;

it.each<[string, Partial<PlanInput>, string]>([
  ['a failure drops only its file', { files: [a, failed] }, 'a | f=failed | then new'],
  [
    'a failure blocks a [[group]]',
    { files: [a, failed], isAtomic: true },
    ' | f=failed a=skipped | then new',
  ],
  ['a suspect is not tried again early', { files: [a, x] }, 'a | x=suspect | then new'],
  ['a suspect is tried when it is due', { files: [x], due: ['x'] }, 'x |  | then new'],
  ['a new change precedes a retry, once', { files: [a, x], due: ['x'] }, 'a | x=suspect | then retry'],
  [
    'a retry that was passed over goes first',
    { files: [a, x], due: ['x'], first: 'retry' },
    'x | a=deferred | then new',
  ],
  [
    'a correction is kept apart from healthy files',
    { files: [a, corrected] },
    'a | x=deferred | then correction',
  ],
  [
    'an operator may ask for a suspect',
    { files: [a, change('x', { request: 'retry' })] },
    'a,x |  | then new',
  ],
  ['a new change takes along all of a [[group]]', { files: [a, x], isAtomic: true }, 'a,x |  | then new'],
  [
    'a rejection from before a restart counts',
    { files: [change('r', { rejection: { reason: REJECTED, atMs: NOW, count: 1 } })] },
    ' | r=suspect | then new',
  ],
])('%s', (_what, input, expected) => {
  const { changes, results, next } = plan(
    { files: [], isAtomic: false, retries, due: [], first: 'new', ...input },
    at(),
  );
  const others = results.map(({ dest, type }) => `${dest}=${type}`).join(' ');
  expect(`${changes.map(({ dest }) => dest).join()} | ${others} | then ${next}`).toBe(expected);
});

it.each<[string, Partial<PlanInput>]>([
  ['no longer differs', { files: [{ dest: 'x', type: 'unchanged' }] }],
  ['is due, but has left the group', { due: ['x'] }],
])('a suspect is forgotten if it %s', (_what, input) => {
  expect(plan({ files: [], isAtomic: false, retries, due: [], first: 'new', ...input }, at()).retries).toBe(
    NO_RETRIES,
  );
});
