import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { HOSTS_PREFIX } from '../../../src/fleet/index.js';
import { eventually, scratch } from '../../support/daemon.js';
import { eachStore } from '../../support/stores.js';
import { Page } from '../operations/lan.js';
import { fencesOf } from './resource-page.js';
import { freeLoopbackNetwork, Terminal } from './terminal.js';

const NAME = 'tutorial/three-hosts.md';

/** Removes what differs between runs: line breaks, revisions, and the host that goes first or gets a request. */
const normalize = (text: string): string =>
  text
    .replace(/^\d+(?= )|(?<=\brev(ision)? )\d+/gm, 'REVISION')
    .replace(/\b[abc]\b|127(\.\d+){3}/g, 'HOST')
    .replace(/\s+/g, ' ')
    .trim();

/** Each line that the page shows must be in the output. `…` stands for any text. */
function expectShown(output: string, shown: string): void {
  for (const line of shown.trim().split('\n')) {
    const parts = line.split('…').map((part) => normalize(part).replace(/[^\w ]/g, '\\$&'));
    expect(normalize(output)).toMatch(new RegExp(parts.join('.*')));
  }
}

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
    .replaceAll('certificate root through a', 'unknown author');
}

test.each(eachStore())(
  'the tutorial works as typed on $name, and prints what it shows',
  { timeout: 240_000 },
  async ({ etcd }) => {
    const network = freeLoopbackNetwork();
    const tutorial = readFileSync(`docs/${NAME}`, 'utf8');
    const text = (etcd === undefined ? tutorial : onEtcd(tutorial, etcd)).replaceAll('127.0.0.', network);
    const page = new Page(NAME, text);
    const home = scratch();
    const terminal = new Terminal(process.cwd(), {
      HOME: home,
      npm_config_cache: join(home, '.npm'),
      npm_config_offline: 'true',
    });
    // The checkout is already built.
    expect(page.block('build')).toBe('npm ci && npm run build\n');
    const typed = ['build'];
    const type = async (
      label: string,
      { failures = 0, commands = page.block(label) } = {},
    ): Promise<string> => {
      typed.push(label);
      const { output, failed } = await terminal.type(commands);
      expect(failed, output).toHaveLength(failures);
      if (text.includes(`text ${label} output`)) expectShown(output, page.block(`${label} output`));
      return output;
    };
    const expectHealthy = async (): Promise<void> => {
      for (const host of [2, 3, 4]) expect((await fetch(`http://${network}${host}:8000/`)).status).toBe(200);
    };

    for (const label of ['install', 'application', 'describe']) await type(label);
    expect((await type('hosts')).match(/ is healthy/g)).toHaveLength(3);
    // etcd may be healthy before the hosts have started.
    if (etcd !== undefined)
      await terminal.type(
        `until [ "$(confetctl get --prefix --keys-only ${HOSTS_PREFIX} | grep -c .)" = 3 ]; do sleep 0.2; done`,
      );
    await type('first');
    await type('applications');
    await eventually(expectHealthy);
    expect(await type('rollout')).not.toContain('warning');
    await type('refused', { failures: 1 });
    expect((await type('halted', { failures: 1 })).match(/^. {2}failed: /gm)).toHaveLength(1);
    await expectHealthy();

    const revisionIn = (history: string): string => /^\d+(?= .*created)/m.exec(history)?.[0] ?? 'none';
    const revision = revisionIn(await type('history'));
    const commands = page.block('rollback').replace(revisionIn(page.block('history output')), revision);
    expect(await type('rollback', { commands })).toMatch(/\n4\n$/);
    expect(await terminal.type('confetctl put --wait /app/workers 5')).toMatchObject({ failed: [] });

    await type('stop');
    expect(existsSync(join(home, 'confetd-tutorial'))).toBe(false);
    await expect(fetch(`http://${network}2:8000/`)).rejects.toThrow();
    expect(typed).toEqual(
      fencesOf(text)
        .filter(({ language }) => language === 'sh')
        .map(({ info }) => info),
    );
  },
);
