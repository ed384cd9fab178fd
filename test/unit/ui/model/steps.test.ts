import { expect, test } from 'vitest';
import type { Step } from '../../../../src/proto/index.ts';
import { controlLabel, controlsOf, groupSteps } from '../../../../src/ui/model/steps.ts';

const RUNNING = ['a', 'b', 'c'];
const step = (fields: Partial<Step>): Step => ({
  text: 'To try again',
  command: 'retry',
  operands: ['/x'],
  hosts: 'a',
  ...fields,
});

test('the same step for several files is one button, which sends each file only to its own hosts', () => {
  const groups = groupSteps([step({}), step({ operands: ['/y'], hosts: 'b,c' })]);
  expect(groups.map((group) => controlsOf(group, RUNNING))).toEqual([
    [
      { action: 'retry', dest: '/x', hosts: ['a'] },
      { action: 'retry', dest: '/y', hosts: ['b', 'c'] },
    ],
  ]);
});

test('different commands and different rollbacks never share a button, even with the same text', () => {
  const rollbacks = [1, 2].map((revision) => step({ command: 'rollback', revision }));
  expect(groupSteps([step({}), step({ command: 'accept' }), ...rollbacks])).toHaveLength(4);
});

test.each([
  ['Retry on a', {}],
  ['Accept on a', { command: 'accept' }],
  ['Retry /etc/other on b', { operands: ['/etc/other'], hosts: 'b' }],
  ['Accept everything on a, b and c', { command: 'accept', operands: [], hosts: '*' }],
  ['Resume everything on a', { command: 'resume', operands: [''] }],
])('the label says what the button does, whatever the text says: %s', (label, fields) => {
  expect(controlLabel(controlsOf([step(fields)], RUNNING), ['/x'])).toBe(label);
});

test.each([
  { command: 'alarm disarm' },
  { hosts: '' },
  { hosts: '[' },
  { hosts: 'offline' },
  { operands: ['/x', '/y'] },
])('a step with %j has no button', (fields) => {
  expect(controlsOf([step(fields)], RUNNING)).toEqual([]);
});

test('a button names a second host of the same name, which the request reaches too', () => {
  const [control] = controlsOf([step({ hosts: 'a,my?host' })], ['a', 'a~2', 'ab', 'my host']);
  expect(control?.hosts).toEqual(['a', 'a~2', 'my host']);
});
