import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { wholeLines } from '../../../../src/server/proxy/whole-lines.js';

test('passes on a line in parts only if it exceeds the limit', async () => {
  const lines = Readable.from(['a', 'b\nc', 'de', 'fg', 'h\n']).pipe(wholeLines(4));
  expect((await lines.toArray()).map(String)).toEqual(['ab\n', 'cdefg', 'h\n']);
});
