import { expect, test } from 'vitest';
import { Reason_Code as Code, Status, Status_State } from '../../../../src/proto/generated/render.js';
import { redactStatus } from '../../../../src/server/methods/render-redaction.js';

test('a public status keeps its state and codes, but no text of a reason or a warning', () => {
  const cause = { code: Code.CHECK_FAILED, message: 'secret', output: 'secret', exit: { program: 'secret' } };
  const status = Status.fromPartial({
    state: Status_State.BLOCKED,
    reason: { code: Code.GROUP_BLOCKED, message: 'secret', by: '/secret', cause },
    warnings: [{ code: Code.RELOAD_LOOP, message: 'secret', keys: ['/secret'] }],
  });
  const redacted = redactStatus(status, 'hidden');
  expect(JSON.stringify(redacted)).not.toContain('secret');
  expect(redacted).toMatchObject({
    state: Status_State.BLOCKED,
    reason: { code: Code.GROUP_BLOCKED, message: 'hidden' },
    warnings: [{ code: Code.RELOAD_LOOP }],
  });
});
