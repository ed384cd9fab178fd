import { expect, test } from 'vitest';
import type { RunCommand } from '../../../../../src/lib/subprocess/index.ts';
import { Reason_Quotes } from '../../../../../src/proto/generated/render.ts';
import { quotedSetting } from '../../../../../src/services/report/quotes.ts';
import { started } from '../support/service-pair.ts';

/** Of the service's two files, only y is sensitive. */
const isWorldReadable = (dest: string) => dest !== '/out/y';

test.each([
  [{ dest: '/out/x' }, /port 8080 is in use/],
  [{ dest: '/out/y' }, /port \[redacted .*] is in use/],
  [{ dest: '/out/x', isIndirect: true }, /port \[redacted .*] is in use/],
] as const)('a conflict with a port from %j reads %s', async (origin, expected) => {
  const rig = await started({ isWorldReadable });
  rig.service.obstacleIn = () => `port ${quotedSetting(8080, origin)} is in use`;
  await rig.put({ '/a': '2' });
  expect(rig.status('x').lastError).toMatch(expected);
});

test.each([
  ['checkCmd', 'x', '/a', 'x:2 (typo;): [redacted'],
  ['verifyCmd', 'x', '/a', 'x:2 (typo;): [redacted'],
  ['reloadCmd', 'x', '/a', 'x:2 (typo;): [redacted'],
  ['checkCmd', 'y', '/b', 'y:2: [redacted'],
  ['verifyCmd', 'y', '/b', 'y:2: [redacted'],
  ['reloadCmd', 'y', '/b', 'y:2: [redacted'],
])('a failed %s of %s shows the line only if that file is public', async (setting, name, key, expected) => {
  let fails = false;
  const run: RunCommand = async (command, { env }) => {
    const path = env?.CONFETD_SRC ?? `/out/${name}`;
    const ok = !fails || command !== 'test';
    const output = `nginx: [warn] old in ${path}:1\nnginx: [emerg] password in ${path}:2`;
    return { ok, exit: { type: 'exited', code: ok ? 0 : 1 }, output, durationMs: 1 };
  };
  const rig = await started(
    { isWorldReadable, deps: { run } },
    { service: undefined, reloadCmd: 'reload', [setting]: 'test' },
  );
  fails = true;
  await rig.put({ [key]: 'old;\ntypo;' });
  expect(rig.status(name).lastError).toContain(expected);
  expect(rig.status(name).lastError).not.toContain('password');
});

test.each([
  [[{ dest: '/out/x' }], Reason_Quotes.OWN_FILE],
  [[{ dest: '/out/x' }, { dest: '/out/y' }], Reason_Quotes.ANYTHING],
  [[{ dest: '/out/x', isIndirect: true }], Reason_Quotes.ANYTHING],
] as const)('a conflict with ports from %j says whether it quotes another file', async (origins, quotes) => {
  const rig = await started();
  rig.service.obstacleIn = () => `in use: ${origins.map((origin) => quotedSetting(8080, origin)).join()}`;
  await rig.put({ '/a': '2' });
  expect(rig.status('x').status?.reason).toMatchObject({ code: 'ServiceConflict', quotes });
});
