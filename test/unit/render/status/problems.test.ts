import { expect, it } from 'vitest';
import { encodeProblems, type Notice } from '../../../../src/render/status/problems.js';

const failed = (dest: string, detail: string): Notice => ({
  dest,
  reason: { code: 'TemplateFailed', detail },
});
const invalid = (detail: string): Notice => ({ dest: '', reason: { code: 'ConfigInvalid', detail } });

it('an error in a template is reported once', () => {
  const own = failed('/a', 'a.tmpl is broken');
  const { problems, notices } = encodeProblems(
    [own, invalid('a.tmpl is broken')],
    [invalid('b.tmpl is broken'), own, failed('/b', 'b.tmpl is broken'), failed('/c', 'no such key')],
    (dest) => ({ dest }),
  );
  expect(problems.map(({ dest }) => dest)).toEqual(['/a']);
  expect(notices.map(({ dest }) => dest)).toEqual(['', '/c']);
});

it('the failures of many other files don’t displace the warning that a change is unverified', () => {
  const others = Array.from({ length: 150 }, (_, at) => failed(`/${at}`, 'no such key'));
  const unverified: Notice = { dest: '/web', warning: { code: 'Unverified', service: 'web', detail: '' } };
  const { notices, moreNotices } = encodeProblems([], [...others, unverified], (dest) => ({ dest }));
  expect([notices.length, moreNotices]).toEqual([100, 51]);
  expect(notices[0]).toMatchObject({ dest: '/web', reason: { code: 'Unverified' } });
});
