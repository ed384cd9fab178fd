import { expect, test } from 'vitest';
import { SimulatedHost } from '../../../simulated-host.ts';
import { DriverRig, haproxySpec } from '../driver-rig.ts';

const states = (address: string): string =>
  `1\n# be_id be_name srv_name srv_addr srv_fqdn srv_port\n1 web a ${address} Web1 80\n`;

/** An HAProxy whose current worker has resolved web1 to 10.0.0.2, and whose old one gives this answer. */
async function list(oldAnswer: string, options = '') {
  const host = new SimulatedHost();
  const main = host.start('haproxy', { title: 'haproxy -W -S /master -f /haproxy.cfg' });
  const [old, current] = [
    host.start('haproxy', { parent: main.pid }),
    host.start('haproxy', { parent: main.pid }),
  ];
  host.texts.set('/haproxy.cfg', `listen web\n server a web1:80 ${options}\n`);
  host.unixSockets.set('/master', (command) => {
    if (command === 'show proc\n') return `${main.pid} master 0\n`;
    return command.startsWith(`@!${old.pid} `) ? oldAnswer : states('10.0.0.2');
  });
  const replaced = [
    { dest: '/haproxy.cfg', before: Buffer.from('listen web\n server b 10.0.0.9:80\n'), after: undefined },
  ];
  const query = { spec: haproxySpec, main, replaced, asked: [main, old, current] };
  const found = await host.finish(
    Promise.resolve(new DriverRig(host).driver.servers?.(query, new AbortController().signal)),
  );
  const servers = found?.servers.map(({ host: name, resolved = '?' }) => `${name}=${resolved}`);
  return [[...new Set(servers)].join(' '), found?.hasAllResolved];
}

test('lists the servers of the previous files, and how each worker has resolved a name', async () => {
  expect(await list(states('10.0.0.1'))).toEqual(['10.0.0.9=? web1=? web1=10.0.0.2 web1=10.0.0.1', true]);
});

test("an address may be missing if a worker can't be asked, or follows a name as it moves", async () => {
  expect((await list("Can't find the target PID\n"))[1]).toBe(false);
  expect((await list(states('10.0.0.1'), 'resolvers dns'))[1]).toBe(false);
});
