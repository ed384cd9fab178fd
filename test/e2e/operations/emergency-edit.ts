// Follows docs/how-to/recover.md on three members, each with an nginx that gets requests all the time.
import { expect, onTestFinished } from 'vitest';
import { eventually } from '../../support/daemon.ts';
import { Lan, Page } from './lan.ts';
import { manageNginx } from './nginx.ts';

const page = new Page('how-to/recover.md');
const HOSTS = ['a', 'b', 'c'];
/** Each nginx also plays the two servers, whose addresses are on its loopback interface. */
const HTTP = `access_log off;
upstream web {
{{#each (validGets "/web/*" "ip:port")}}
  server {{value}};
{{/each}}
}
server { listen 80; location / { proxy_pass http://web; } }
server { listen 8080; return 200 "$server_addr\\n"; }`;
const REQUESTS = `setsid sh -c 'while :; do curl -s 127.0.0.1 127.0.0.1 || echo failed; sleep 0.1; done' \\
  >>answers 2>&1 </dev/null &`;

type Recovery = (lan: Lan) => Promise<void>;

/** The members return with their data, in this order. The survivor `a` is restarted in its turn. */
export function restartIn(order: readonly string[]): Recovery {
  return async (lan) => {
    for (const host of order) {
      await lan.run(host, 'systemctl restart --no-block confetd');
      await lan.expectOutput(host, 'confetctl status --local || true', 'edited by hand');
    }
  };
}

/** "Recover after the majority is lost": `a` continues alone, and the others are added in this order. */
export function rebuildIn(order: readonly string[]): Recovery {
  return async (lan) => {
    await lan.follow('a', page, 'continue alone');
    await lan.expectOutput('a', 'confetctl status || true', /store was restored.*edited by hand.*resume/s);
    for (const host of order) {
      const address = `10.0.0.${HOSTS.indexOf(host) + 1}`;
      const add = page.block('add c').replace('add c', `add ${host}`).replace('10.0.0.3', address);
      const printed = await eventually(() => lan.run('a', add), { timeoutMs: 60_000 });
      await lan.append(host, printed.replace(/^(?!ETCD_).*\n/gm, ''));
      await lan.follow(host, page, 'on c');
    }
    await lan.followUntilShown('c', page, 'check the cluster');
    await lan.run('a', page.block('accept'));
  };
}

/** Removes a server by hand while the majority is lost, and fails if it gets a request during or after the recovery. */
export async function expectServerToStayRemoved(recover: Recovery, drainFlags = ''): Promise<void> {
  const lan = await Lan.start(...HOSTS);
  onTestFinished(() => lan.close());
  await lan.runOnAll(HOSTS, 'for last in 11 12; do ip addr add 10.0.0.$last/32 dev lo; done');
  await lan.cluster(HOSTS);
  await lan.run('a', 'confetctl put /web/1 10.0.0.11:8080; confetctl put /web/2 10.0.0.12:8080');
  await Promise.all(HOSTS.map((host) => manageNginx(lan, host, HTTP)));
  for (const host of HOSTS) await lan.expectOutput(host, 'curl -s 127.0.0.1', '10.0.0.12');

  await lan.run('c', 'kill -KILL $(cat /run/confetd.pid)');
  await lan.run('b', 'systemctl stop confetd');
  await lan.runOnAll(
    HOSTS,
    `PATH=$PATH:/usr/sbin; old=$(pgrep -P $(cat /run/nginx.pid))
    ${page.block('edit')}
    while kill -0 $old 2>/dev/null; do sleep 0.05; done
    ${REQUESTS}`,
  );
  await recover(lan);

  for (const host of HOSTS) {
    await lan.expectOutput(host, 'confetctl status --local || true', /^blocked .*\n.*edited by hand/im);
    expect(await lan.run(host, 'cat /etc/nginx/nginx.conf')).toContain('# server 10.0.0.12');
  }
  await lan.run('a', `${page.block('same change').trim()} ${drainFlags}`);
  await lan.run('a', 'confetctl wait --strict');
  for (const host of HOSTS) {
    expect(await lan.run(host, 'cat /etc/nginx/nginx.conf')).not.toContain('10.0.0.12');
    expect(await lan.run(host, 'sort -u answers')).toBe('10.0.0.11\n');
  }
}
