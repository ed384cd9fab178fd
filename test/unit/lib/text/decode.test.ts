import { expect, test } from 'vitest';
import { decodeText } from '../../../../src/lib/text/index.ts';
import { NOT_UTF8 } from '../../../support/messages.ts';

test('drops only a leading byte order mark', () => {
  expect(decodeText(Buffer.from('\ufeffcafé\ufeff\r\n'), 'a')).toBe('café\ufeff\r\n');
});

test.each([
  ['Latin-1', Buffer.from('a\ncafé', 'latin1'), '2:4'],
  ['UTF-16', Buffer.from('\ufeffa', 'utf16le'), '1:1'],
])('refuses %s with the name, the position and the cure', (_encoding, bytes, position) => {
  expect(() => decodeText(bytes, 'a.yaml')).toThrow(`a.yaml:${position}: ${NOT_UTF8}`);
});
