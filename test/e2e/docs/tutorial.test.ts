import { existsSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { HOSTS_PREFIX } from '../../../src/fleet/keys.ts';
import { eventually } from '../../support/daemon.ts';
import { eachStore } from '../../support/stores.ts';
import { freeLoopbackNetwork } from './terminal.ts';
import { sortLines, Tutorial } from './tutorial.ts';

/** Any host may get a request, or go first. Where a message is wrapped depends on the length of its paths. */
const anyHost = (output: string): string =>
  output.replace(/\b[abc]\b|127(\.\d+){3}/g, 'HOST').replace(/\n {6}/g, ' ');

/**
 * The tutorial with three members of etcd, which have the certificates and settings of its hosts. All commands go to
 * etcd itself, except for the check, which needs a proxy.
 */
function onEtcd(tutorial: string, etcd: string): string {
  const nodes = [2, 3, 4].map((host) => `https://127.0.0.${host}:2379`).join();
  const tls = '--client-ca-keys ca.crt --client-cert client.crt --client-key client.key';
  return tutorial
    .replace(
      /^(env -C hosts\/(.) ADDRESS=(\S+)) confetd --config-file confetd\.yml/gm,
      // On loopback, the members connect from another address than that of their certificates.
      `echo '  skip-client-san-verification: true' >> hosts/$2/confetd.yml
$1 ${etcd} --config-file confetd.yml 2> hosts/$2/etcd.log &
$1 confetd --name $2 --backend etcdv3 --node ${nodes} ${tls} --state-dir state --proxy on --listen-client-urls http://$3:2389`,
    )
    .replace('confetctl put --check', 'ETCDCTL_ENDPOINTS=http://127.0.0.2:2389 $&')
    .replace(/\S+ \S+ +certificate root/g, 'unknown time  unknown author');
}

test.each(eachStore())(
  'the tutorial works as typed on $name, and prints what it shows',
  { timeout: 240_000 },
  async ({ etcd }) => {
    const network = freeLoopbackNetwork();
    const original = readFileSync('docs/tutorial/three-hosts.md', 'utf8');
    const text = (etcd === undefined ? original : onEtcd(original, etcd)).replaceAll('127.0.0.', network);
    const tutorial = await Tutorial.install(text);
    const { page, terminal } = tutorial;
    const expectHealthy = async (): Promise<void> => {
      for (const host of [2, 3, 4]) expect((await fetch(`http://${network}${host}:8000/`)).status).toBe(200);
    };

    for (const label of ['directory', 'application', 'template', 'resource', 'recipe'])
      await tutorial.type(label);
    await tutorial.type('certificates', { normalize: (output) => output.replace('npx ', '') });
    await tutorial.type('hosts');
    await tutorial.type('health', { normalize: sortLines });
    // etcd may be healthy before the hosts have started.
    if (etcd !== undefined)
      await terminal.type(
        `until [ "$(confetctl get --prefix --keys-only ${HOSTS_PREFIX} | grep -c .)" = 3 ]; do sleep 0.2; done`,
      );
    await tutorial.type('first');
    await tutorial.type('defaults');
    await tutorial.type('applications');
    await eventually(expectHealthy);
    expect(await tutorial.type('rollout')).not.toContain('warning');
    await tutorial.type('refused', { failures: 1, normalize: anyHost });
    const halted = await tutorial.type('halted', {
      failures: 1,
      normalize: (output) => sortLines(anyHost(output)),
    });
    expect(halted.match(/^. {2}failed: /gm)).toHaveLength(1);
    await tutorial.type('status', { normalize: anyHost });
    await tutorial.type('kept');
    await expectHealthy();

    const withoutRevisions = (history: string): string => anyHost(history).replace(/^ *\d+/gm, '');
    const revisionIn = (history: string): string => /^\d+(?= .*created)/m.exec(history)?.[0] ?? 'none';
    const revision = revisionIn(await tutorial.type('history', { normalize: withoutRevisions }));
    const commands = page.block('rollback').replace(revisionIn(page.outputOf('history')), revision);
    await tutorial.type('rollback', { commands });
    await tutorial.type('get');
    expect(await terminal.type('confetctl put --wait /app/workers 5')).toMatchObject({ failed: [] });

    await tutorial.type('stop');
    expect(existsSync(`${tutorial.home}/confetd-tutorial`)).toBe(false);
    await expect(fetch(`http://${network}2:8000/`)).rejects.toThrow();
    tutorial.expectAllTyped();
  },
);
