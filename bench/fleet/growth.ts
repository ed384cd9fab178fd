import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { mapConcurrently } from '../../src/lib/index.ts';
import { makeDirectory, removeDirectory, trackChild } from '../cleanup.ts';
import { selected } from '../distributions.ts';
import { destination, writeConfdir } from '../scenarios/render/confdir.ts';
import { putAndWait } from './confetctl.ts';
import { MeasuredEtcd, until } from './etcd.ts';

const SITE = {
  name: '{{name}}',
  engine: 'tmpl',
  template: '{{getv (getenv "CONFETD_ITEM")}}',
  settings: ['for_each = "/sites/*"'],
} as const;

export interface GrowthOptions {
  readonly hosts: number;
  readonly sites: number;
  /** Whether each put adds a site, instead of changing one. */
  readonly adds: boolean;
  /** etcd grows by pages of 4 KB, so the result is the mean of this many puts. */
  readonly puts: number;
}

/** The bytes by which etcd grows for a put, without and with `--wait`. Each host is a process with a file for each site. */
export async function growth(options: GrowthOptions): Promise<{ plain: number; waited: number }> {
  const { sites, adds, puts } = options;
  const etcd = await MeasuredEtcd.start();
  const root = await makeDirectory('fleet');
  const names = Array.from({ length: options.hosts }, (_, index) => `web${index + 1}`);
  const daemons: ChildProcess[] = [];
  const hasSite = async (host: string, site: string, value: string): Promise<boolean> => {
    if (daemons.some(({ exitCode }) => exitCode !== null)) throw new Error('a host has exited');
    return (await readFile(destination(join(root, host), site), 'utf8').catch(() => '')) === value;
  };
  const siteName = (index: number): string => `site${String(index).padStart(4, '0')}.example.com`;
  let changes = 0;
  const measure = async (put: (key: string, value: string) => Promise<unknown>): Promise<number> => {
    const before = await etcd.size();
    for (let count = 0; count < puts; count++) {
      const [site, value] = [siteName(adds ? sites + changes : 0), String(8_000 + ++changes)];
      await put(`/sites/${site}`, value);
      for (const host of names) await until(`the file of ${host}`, () => hasSite(host, site, value));
      await etcd.quiet();
    }
    return ((await etcd.size()) - before) / puts;
  };
  try {
    const all = Array.from({ length: sites }, (_, index) => siteName(index));
    await mapConcurrently(all, 50, (site) => etcd.put(`/sites/${site}`, '80'));
    await mapConcurrently(names, availableParallelism(), async (host) => {
      daemons.push(await startHost(host, join(root, host), etcd.server.endpoint));
      for (const site of all) await until(`the files of ${host}`, () => hasSite(host, site, '80'));
    });
    await until('the reports', async () => (await etcd.count('/_confetd/hosts/')) === names.length);
    // The first report may say that files are pending.
    await putAndWait(etcd.server.endpoint, `/sites/${siteName(0)}`, '81');
    await etcd.quiet();
    const plain = await measure((key, value) => etcd.put(key, value));
    return { plain, waited: await measure((key, value) => putAndWait(etcd.server.endpoint, key, value)) };
  } finally {
    await Promise.all(daemons.filter((one) => one.kill('SIGKILL')).map((one) => once(one, 'exit')));
    await etcd.remove();
    await removeDirectory(root);
  }
}

async function startHost(name: string, directory: string, endpoint: string): Promise<ChildProcess> {
  await writeConfdir(directory, [SITE]);
  const [command, ...args] = selected.confetd;
  const flags = ['--backend=etcdv3', `--node=${endpoint}`, '--watch', `--name=${name}`];
  const paths = [`--confdir=${directory}`, `--state-dir=${join(directory, 'state')}`];
  const daemon = spawn(command, [...args, ...flags, ...paths], { stdio: 'ignore', cwd: directory });
  trackChild(daemon);
  return daemon;
}
