import { expect, test } from 'vitest';
import { quoted, redactQuotes } from '../../../../src/services/report/quotes.ts';

const hide = (): string => '[redacted]';

test('only the quotes of a message are redacted', () => {
  const message = `it has logged ${quoted('a secret\nof two lines')} and ${quoted('$& another')} within 3 s`;
  expect(redactQuotes(message, hide)).toBe('it has logged [redacted] and [redacted] within 3 s');
  expect(redactQuotes(message, (quote) => quote)).toBe(
    'it has logged a secret\nof two lines and $& another within 3 s',
  );
});

test("a file that contains the marks can't end its quote early", () => {
  const [open, close] = quoted('');
  expect(redactQuotes(quoted(`a${close} secret ${open}b`), hide)).toBe('[redacted]');
});
