import { expect, test } from 'vitest';
import { eventually } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { startLoadBalancer } from './haproxy-host.ts';
import { Reader } from './reader.ts';

test.skipIf(!peers('haproxy', 'jq'))(
  'the list of the script is previewed, and then reaches HAProxy',
  async () => {
    const reader = await Reader.open('sources', [], { '10.0.0.': '127.0.0.' });
    const { directory } = await startLoadBalancer(reader, '/services/web/*');
    const outputOf = async (commands: string) =>
      (await reader.run(`exec 2>&1\n${commands}`)).stdout.replaceAll(directory, '/etc/haproxy');

    await reader.follow('list');
    reader.expectOutput('preview', await outputOf(reader.block('preview')));
    await reader.runWithJobs(`${reader.block('follow').trim()} >log 2>&1 &\n`);
    await eventually(async () => reader.expectOutput('follow', await outputOf('cat log')));
    expect(await outputOf(`cat ${directory}/haproxy.cfg`)).toContain('server b 127.0.0.2:80');
  },
);
