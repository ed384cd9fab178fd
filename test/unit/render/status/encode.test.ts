import { expect, test } from 'vitest';
import { type Reason, reasonOf, reasonOfWarning, type Warning } from '../../../../src/render/model/index.ts';
import { encodeReason } from '../../../../src/render/status/encode.ts';

function wordsOf(reason: Reason | Warning): readonly string[] {
  const { summary, message } = encodeReason(reason, { dest: '/a' });
  return [summary, message];
}

test('only the host that runs a hook says that it is running', () => {
  expect(wordsOf({ code: 'HookRunning' })).toEqual(['is running', 'is running']);
  expect(wordsOf({ code: 'HookRunning', host: 'a' })).toEqual([
    'waits for another host',
    'waits while a runs it',
  ]);
});

test('an exceeded quota, for which Node.js has no name, is a full disk', () => {
  const error = Object.assign(new Error('write'), { code: 'Unknown system error -122', errno: -122 });
  expect(wordsOf(reasonOf(error))).toEqual(['the disk is full', 'the disk is full: write']);
});

test.each([
  ['check', '1', 'haproxy warns: odd'],
  ['reload', '1', 'haproxy warns: odd'],
  ['reload', 'remark 1', 'confetd warns about haproxy: odd'],
  ['analysis', '1', 'confetd warns about haproxy: odd'],
] as const)('a warning from the %s with the ID "%s" reads "%s"', (source, id, message) => {
  expect(wordsOf(reasonOfWarning({ id, source, text: 'odd', revision: 1 }, 'haproxy'))[1]).toBe(message);
});
