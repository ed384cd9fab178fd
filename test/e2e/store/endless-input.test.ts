// A device without end, given by mistake in place of a value or a small file.
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { scratch } from '../../support/daemon.ts';
import { CONFETCTL, CONFETD, inShell } from '../../support/programs.ts';

const TOO_LONG = 'the value on standard input is longer than 64 MiB';
const TOO_LARGE = /\/dev\/stdin.*larger than 16777216 bytes/;

test.each([
  [`${inShell(CONFETCTL)} put /a`, TOO_LONG],
  [`ETCDCTL_API=2 ${inShell(CONFETCTL)} set /a`, TOO_LONG],
  [`${inShell(CONFETCTL)} --cacert /dev/stdin get /a`, TOO_LARGE],
  [
    `${inShell(CONFETD)} --onetime --confdir . --backend etcdv3 --node https://127.0.0.1:1 --client-ca-keys /dev/stdin`,
    TOO_LARGE,
  ],
])('endless input is refused: %#', async (command, message) => {
  // The input does end, so that a missing limit can't use up the machine's memory.
  const script = `mkdir conf.d; head -c 70M /dev/zero | ${command}`;
  const env = { ETCDCTL_ENDPOINTS: 'http://127.0.0.1:1' };
  const { code, stderr } = await run('bash', ['-c', script], { cwd: scratch(), env, timeoutMs: 60_000 });
  expect(stderr).toMatch(message);
  expect(code).not.toBe(0);
});
