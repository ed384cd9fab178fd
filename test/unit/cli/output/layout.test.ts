import { expect, test } from 'vitest';
import { wrap } from '../../../../src/cli/output/layout.ts';

test('wrapping keeps the command of a redaction on one line, and turns tabs into spaces', () => {
  const command = 'confetctl why --reveal /etc/nginx/conf.d/nginx.conf]';
  expect(wrap(`verify failed:\texit 1: [redacted 1a2b3c4d: see ${command} and more`, '')).toEqual([
    'verify failed:  exit 1:',
    `  [redacted 1a2b3c4d: see ${command}`,
    '  and more',
  ]);
});
