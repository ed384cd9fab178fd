import { expect, test } from 'vitest';
import type { Invocation } from '../../../../../src/cli/confetctl/invocation/command.ts';
import { GLOBAL_FLAGS } from '../../../../../src/cli/confetctl/invocation/globals.ts';
import { stepLines, storeConnection } from '../../../../../src/cli/confetctl/invocation/suggestions.ts';
import { parseFlags, resolveSettings } from '../../../../../src/lib/flags/index.ts';

test.each([
  ['al:pw', { command: 'retry' }, 'Do it (as root, or a user who may write all keys of the file or hook):'],
  ['al', { command: 'retry', hosts: 'a' }, 'Do it (as root, or a user whose role allows it):'],
  ['al', { command: 'rollout resume' }, 'Do it (as root, or a user whose role allows it):'],
  ['al', { command: 'rollback' }, 'Do it:'],
  ['al', {}, 'Do it.'],
  ['root:pw', { command: 'retry' }, 'Do it:'],
  ['', { command: 'retry' }, 'Do it:'],
])('for the user "%s", the step %o says who may take it', (user, step, expected) => {
  const { values } = resolveSettings(GLOBAL_FLAGS, parseFlags(GLOBAL_FLAGS, []));
  const connection = storeConnection({
    globals: { ...values, user },
    deps: { env: {} } as Invocation['deps'],
  });
  expect(stepLines([{ text: 'Do it', ...step }], connection, '')[0]).toBe(expected);
});
