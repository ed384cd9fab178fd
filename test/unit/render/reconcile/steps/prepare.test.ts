import { expect, test } from 'vitest';
import { atomicSets } from '../../../../../src/render/reconcile/steps/prepare.ts';
import { started } from '../../scenarios/support/service-pair.ts';

const setsOf = (...files: readonly (readonly [changeset: string, revisions: number[] | undefined])[]) => [
  ...atomicSets(
    files.map(([changeset, revisions], index) => ({ dest: `/${index}`, changeset, revisions })),
  ).values(),
];

test('files switch together only if a transaction or a [[group]] connects them', () => {
  expect(setsOf(['a', [5, 7]], ['b', [6, 8]])).toEqual([5, 6]);
  expect(setsOf(['a', [7]], ['b', [6, 8]], ['c', [7, 8]], ['d', [9]])).toEqual([6, 6, 6, 9]);
  expect(setsOf(['g', [7]], ['g', [5]], ['c', [6]])).toEqual([5, 5, 6]);
});

test('all files switch together if the cause of one is unknown', () => {
  expect(setsOf(['a', [5]], ['b', undefined], ['c', [6]])).toEqual([0, 0, 0]);
});

test('a service learns which files of a batch one transaction has changed', async () => {
  const rig = await started();
  const sets = () => rig.service.prepared.map(({ atomicSet }) => atomicSet);
  const first = rig.source.put({ '/a': '2' });
  await rig.put({ '/b': '2' });
  expect(sets()).toEqual([first, first + 1]);
  rig.source.put({ '/a': '3', '/b': '3' });
  await rig.put({ '/a': '4' });
  expect(sets()).toEqual([first + 2, first + 2]);
});
