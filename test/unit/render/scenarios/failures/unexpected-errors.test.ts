import { afterEach, expect, test, vi } from 'vitest';
import { Status_State as State } from '../../../../../src/proto/generated/render.ts';
import { Expansion } from '../../../../../src/render/desired/definitions/expansion.ts';
import { Evaluator } from '../../../../../src/render/desired/evaluator.ts';
import { KeyGuard } from '../../../../../src/render/desired/key-guard.ts';
import { Checker } from '../../../../../src/render/reconcile/commands/checker.ts';
import { KeyPairs } from '../../../../../src/render/reconcile/key-pairs.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

afterEach(() => vi.restoreAllMocks());

const FAILED = { state: State.FAILED, reason: { code: 'UnexpectedError' } };
const LOGGED = expect.objectContaining({ level: 'error', message: expect.stringContaining('a bug') });
const bug = (): never => {
  throw new TypeError('a bug');
};

/** Two files of one reload group, which read the same key. */
function started(): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
  return rig.start(resource('x', { reloadCmd: 'reload' }), resource('y', { reloadCmd: 'reload' }));
}

test.each([
  ['the render of a file', () => vi.spyOn(KeyGuard.prototype, 'pass').mockImplementationOnce(bug), '2'],
  [
    'the evaluation of a file',
    () => vi.spyOn(Evaluator.prototype, 'evaluate').mockImplementationOnce(bug),
    '2',
  ],
  ['the evaluation of a group', () => vi.spyOn(KeyPairs.prototype, 'check').mockImplementationOnce(bug), '1'],
])('an exception in %s is logged, and fails its files until a retry', async (_name, plant, other) => {
  const rig = await started();
  plant();
  const { timedOut, errors } = await rig.wait(await rig.put({ '/a': '2' }), 1_000);
  expect([timedOut, errors[0]]).toEqual([false, expect.stringContaining('unexpected error: a bug')]);
  expect(rig.status('x').status).toMatchObject(FAILED);
  expect(rig.lines).toContainEqual(LOGGED);
  expect([rig.out('x'), rig.out('y')]).toEqual(['1', other]);

  await rig.advance(5_000);
  expect([rig.out('x'), rig.out('y')]).toEqual(['2', '2']);
  expect(rig.statuses()).toMatchObject(Array(2).fill({ status: { state: State.UP_TO_DATE } }));
});

test('an exception before a due reload fails the file that waits for it', async () => {
  const rig = await started();
  const reloads = rig.commands.length;
  vi.spyOn(Checker.prototype, 'checkInPlace').mockImplementationOnce(bug);
  rig.renderer.controls.retry('/out/x');
  await rig.renderer.idle();
  expect(rig.status('x').status).toMatchObject(FAILED);
  expect(rig.lines).toContainEqual(LOGGED);

  await rig.advance(60_000);
  expect(rig.commands).toHaveLength(reloads + 1);
  expect(rig.status('x').status).toMatchObject({ state: State.UP_TO_DATE });
});

test('an exception while items are updated fails the wait for them, until the next load', async () => {
  const rig = new Rig({ source: sourceOf({ '/sites/a': '1' }) }).template('site', 'text');
  const sites = resource('site', {
    dest: '/out/{{name}}',
    forEach: { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true },
  });
  await rig.start(sites);
  vi.spyOn(Expansion.prototype, 'update').mockImplementationOnce(bug);
  const revision = await rig.put({ '/sites/b': '1' });
  expect((await rig.wait(revision, 1_000)).errors).toEqual([expect.stringContaining('a bug')]);
  expect(rig.lines).toContainEqual(LOGGED);

  await rig.configure(sites);
  expect((await rig.wait(revision, 1_000)).errors).toEqual([]);
  expect(rig.out('b')).toBe('text');
});
