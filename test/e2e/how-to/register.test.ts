import { appendFileSync, chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { expectShown } from '../../support/shown-output.ts';
import { startLoadBalancer } from './haproxy-host.ts';
import { serve } from './nginx-host.ts';
import { Reader, withoutDrainProgress } from './reader.ts';

test.skipIf(!peers('haproxy'))('a server joins HAProxy, and is drained before it stops', async () => {
  const reader = await Reader.open('deploy: Let a server register itself', [8001], {
    '10.0.0.5': '127.0.0.1',
  });
  const { daemon, directory } = await startLoadBalancer(reader);
  appendFileSync(join(directory, 'conf.d/haproxy.toml'), reader.block('keep the servers'));

  // The test answers for the server, so that the first probe doesn't depend on how fast a process starts.
  const register = reader.block('register').trim();
  await serve('well', '127.0.0.1', Number(/\d+$/.exec(register)?.[0]));
  writeFiles(reader.directory, { server: '#!/bin/sh\nexec sleep 600\n', log: '' });
  chmodSync(join(reader.directory, 'server'), 0o755);
  const log = (): string => readFileSync(join(reader.directory, 'log'), 'utf8');
  await reader.runWithJobs(`${register} >log 2>&1 & echo $! >pid\n`);
  await expect.poll(log).toContain('registered');
  await reader.follow('get');
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
  const started = log();
  reader.expectOutput('register', started);

  await reader.run('kill $(cat pid)');
  await expect.poll(log).toContain('drained');
  await eventually(() =>
    expectShown(withoutDrainProgress(log().slice(started.length)), reader.block('stopped')),
  );
});
