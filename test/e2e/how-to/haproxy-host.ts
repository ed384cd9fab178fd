import { expect } from 'vitest';
import { Reader } from './reader.ts';

/** Starts confetd and HAProxy as in haproxy.md, without servers, for the reader of a page that builds on that one. */
export async function startLoadBalancer(reader: Reader, pattern = '/web/*') {
  const balancer = await Reader.open('haproxy', [8080], { '/web/*': pattern });
  const daemon = await reader.startDaemon(['--confdir', '.', '--name', 'lb1'], balancer.directory);
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
  balancer.stopServiceAfterTest();
  const start = /^\S+haproxy .*/m.exec(balancer.block('start'))?.[0] ?? 'false';
  expect(await balancer.run(start)).toMatchObject({ code: 0 });
  return { daemon, directory: balancer.directory };
}
