import { expect, test } from 'vitest';
import { encodeUtf8 } from '../../../../src/ui/api/bytes.ts';
import { whyNotEditable } from '../../../../src/ui/model/editable.ts';

test('a value is editable only if the editor returns the same bytes', () => {
  for (const text of ['', 'zürich\n\tb', 'a\r\nb\r\n'])
    expect(whyNotEditable(encodeUtf8(text))).toBeUndefined();
  expect(['a\r\nb\n', '\xff', 'a\0', 'a\rb'].map(whyNotEditable)).toEqual([
    'has mixed line endings',
    "isn't UTF-8",
    'has control characters',
    'has control characters',
  ]);
});
