import { expect, test } from 'vitest';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.js';

test.each([
  ['render --mock keys.json', 0],
  ['render --mock keys.json --output json', 0],
  ['validate --mock keys.json', 1],
  ['--onetime --backend file --file keys.json', 0],
  ['--onetime --backend file --file keys.json --strict', 1],
])('confetd %s exits with %i, and names a skipped key without its value', async (command, expected) => {
  const cwd = scratch();
  writeFiles(cwd, {
    'templates/a.tmpl': '{{range validGets "/ports/*" "port"}}{{.Value}}{{end}}\n',
    'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a.conf"\nkeys = ["/ports"]\n',
    'keys.json': JSON.stringify({ ports: { good: '80', bad: 'SECRET' } }),
  });
  const { code, stdout, stderr } = await runConfetd([...command.split(' '), '--confdir', '.'], { cwd });
  expect([code, stdout + stderr]).toEqual([expected, expect.stringMatching(/skipped \\?"\/ports\/bad/)]);
  expect(stdout + stderr).not.toContain('SECRET');
});
