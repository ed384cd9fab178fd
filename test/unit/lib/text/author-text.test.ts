import { expect, test } from 'vitest';
import { authorName, authorText } from '../../../../src/lib/text/author-text.ts';

test.each([
  [{ user: 'alice', account: 'root' }, 'alice', 'alice'],
  [{ certificate: 'web-1' }, 'certificate web-1', 'certificate web-1'],
  [{ account: 'root' }, 'root on m1', 'account root'],
  [{ account: 'root', member: 'default' }, 'root', 'account root'],
  [{}, 'anonymous', 'anonymous'],
  [{ isInternal: true }, 'the store', 'm1 itself'],
])('names %j as "%s" for people, and as "%s" for hooks', (fields, text, name) => {
  const author = { user: '', certificate: '', isInternal: false, member: 'm1', ...fields };
  expect([authorText(author), authorName(author)]).toEqual([text, name]);
});
