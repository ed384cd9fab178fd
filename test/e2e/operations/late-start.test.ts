import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  claimPort,
  runConfetctl,
  runConfetd,
  scratch,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';

test('confetctl and one-shot runs wait for a member that starts late', async () => {
  const cwd = scratch();
  writeFiles(cwd, {
    'templates/a.tmpl': '{{getv "/none" "rendered"}}',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${cwd}/out"\nkeys = ["/"]\n`,
  });
  const port = await claimPort();
  const urls = [`http://127.0.0.1:${port}`, 'unix://client.sock'] as const;
  const options = { cwd, timeoutMs: 110_000 };
  const wait = ['--dial-timeout=100s'];
  const onetime = ['--onetime', '--confdir', cwd, '--dial-timeout=100ms', '--node', urls[0]];
  const waiting = [
    ...urls.flatMap((url) =>
      [
        ['put', '/a', '1'],
        ['endpoint', 'status'],
        ['snapshot', 'save', `${url.length}.db`],
      ].map((command) => runConfetctl(['--endpoints', url, ...wait, ...command], options)),
    ),
    runConfetctl(['--endpoints', urls[0], ...wait, 'mk', '/v2', '1'], options),
    runConfetd(['etcdv3', ...onetime, '--timeout=100s'], options),
    runConfetd(['render', 'etcdv3', ...onetime.slice(1), '--at-revision=1', '--timeout=100s'], options),
  ];
  // Longer than --command-timeout, which must not limit the wait.
  const impatient = await runConfetd(['etcdv3', ...onetime, '--timeout=6s'], options);
  expect([impatient.code, impatient.stderr]).toEqual([1, expect.stringContaining('connection refused')]);
  const member = spawnConfetd(
    [
      ...['--no-render', '--data-dir', 'data', '--listen-peer-urls', 'unix://peer.sock'],
      ...['--listen-client-urls', urls.join(), '--advertise-client-urls', urls[0]],
    ],
    { cwd },
  );
  for (const { code, stderr } of await Promise.all(waiting)) expect(code, stderr).toBe(0);
  expect(readFileSync(join(cwd, 'out'), 'utf8')).toBe('rendered');
  await member.end('SIGTERM');
});
