import { onTestFinished, test } from 'vitest';
import { canEnterMachine } from '../../support/new-machine.ts';
import { peers } from '../../support/peers.ts';
import { LAN_TEST_TIMEOUT_MS, Lan, Page } from './lan.ts';
import { manageNginx } from './nginx.ts';

const HOSTS = ['a', 'b', 'c'];

test.skipIf(!canEnterMachine() || !peers('nginx'))(
  'docs/how-to/troubleshoot.md: a value that nginx rejects is found and corrected',
  { timeout: LAN_TEST_TIMEOUT_MS },
  async () => {
    const page = new Page('how-to/troubleshoot.md');
    const lan = await Lan.start(...HOSTS);
    onTestFinished(() => lan.close());
    await lan.cluster(HOSTS);
    await lan.run('a', 'confetctl put --wait /web/max_body 1m');
    await Promise.all(HOSTS.map((host) => manageNginx(lan, host, 'client_max_body_size {{web.max_body}};')));
    await lan.run('a', 'confetctl put --wait /web/max_body 2m');
    await lan.run('c', 'systemctl stop confetd');
    await lan.run('a', '! confetctl put --wait --check=false --hosts a,b /web/max_body 10MB');

    await lan.followUntilShown('a', page, 'status', { code: 1 });
    await lan.followUntilShown('a', page, 'why');
    await lan.followUntilShown('a', page, 'all hosts', { code: 1 });
    await lan.run('c', 'systemctl start confetd');
    await lan.expectOutput('a', '! confetctl status', '3 hosts: 3 failed');
    await lan.follow('a', page, 'repair');
  },
);
