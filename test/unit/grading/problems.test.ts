import { expect, test } from 'vitest';
import { abridgeProblems } from '../../../src/grading/problems.ts';
import { Problem } from '../../../src/proto/generated/render.ts';

const problem = (subject: string, code: string, severity = 'warning', isError = false): Problem =>
  Problem.fromPartial({ subject, reason: { code, severity, isError } });

const manyFailures = Array.from({ length: 5_000 }, (_, index) => problem(`/${index}`, 'CheckFailed'));

test('critical entries come first, and then errors', () => {
  const list = [problem('/a', 'A'), problem('/b', 'B', 'warning', true), problem('/c', 'C', 'critical')];
  expect(abridgeProblems(list).map(({ subject }) => subject)).toEqual(['/c', '/b', '/a']);
});

test('thousands of subjects are counted, and displace no other reason', () => {
  const list = abridgeProblems([...manyFailures, problem('/z', 'NotRunning')]);
  expect(list).toHaveLength(21);
  expect(list.at(-1)).toMatchObject({ subject: '/z', more: 0 });
  expect(list.reduce((sum, { more }) => sum + 1 + more, 0)).toBe(5_001);
});

test('the result depends neither on the order, nor on repetitions, nor on an earlier abridgement', () => {
  const list = abridgeProblems(manyFailures);
  expect(abridgeProblems([...manyFailures.toReversed(), ...manyFailures])).toEqual(list);
  expect(abridgeProblems(list)).toEqual(list);
});
