import { describe, expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { EXECUTABLE } from '../../support/programs.ts';

const [program, entry] = EXECUTABLE
  ? [EXECUTABLE, '__account-helper']
  : [process.execPath, 'dist/main/account-helper.cjs'];
const STATUS = ['grep', '-E', '^(Uid|Gid|Groups|Cap(Inh|Prm|Eff|Amb)):', '/proc/self/status'];

describe.skipIf(process.getuid?.() !== 0)('the helper that stands in for setpriv', () => {
  test.each([
    '--clear-groups',
    '--groups=1235,1236 --inh-caps=+net_bind_service,+dac_override --ambient-caps=+net_bind_service,+dac_override',
  ])("gives a program what util-linux's does: %s", async (options) => {
    const args = ['--reuid=1234', '--regid=1235', ...options.split(' '), '--', ...STATUS];
    const result = await run(program, [entry, ...args]);
    expect(result.stdout).toContain('Uid:\t1234\t1234\t1234\t1234\n');
    expect(result).toEqual(await run('setpriv', args));
  });

  test("runs nothing if it can't change the account", async () => {
    expect(await run(program, [entry, '--regid=1235', '--', 'id'])).toMatchObject({ code: 127, stdout: '' });
  });
});
