import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onFinished, withCleanups } from '../../../test/support/cleanups.ts';
import { claimPort } from '../../../test/support/ports.ts';
import { makeDirectory, removeDirectory } from '../../cleanup.ts';
import { root, selected } from '../../distributions.ts';
import { LoadClient } from '../../grpc-load.ts';
import { PATHS, put, putAll, type Writes } from '../../messages.ts';
import { certificateKeys } from '../../reloads/latency/certificates.ts';
import { numbers, siteName } from '../../reloads/latency/scenario.ts';
import { untilIdle } from '../../reloads/process-group.ts';
import { nginx, Service } from '../../reloads/services.ts';
import type { Bench } from '../../runner.ts';
import { Server } from '../../servers.ts';
import { sleep } from '../../timeout.ts';
import { destination, writeConfdir } from './confdir.ts';
import { runToExit } from './process.ts';
import { figure, putSites, SITES } from './scale.ts';

const FEW = 10;
const BATCH = 128;
/** The daemon examines a service again within this time after a reload. */
const AFTER_RELOAD_MS = 6_000;
/** A member publishes its report at most once a second. */
const AFTER_REPORT_MS = 1_500;
const CHANGES_PER_ROUND = 3;
/** Some rounds include a full garbage collection, which costs more than a change, so the median of a few is unstable. */
const MIN_ROUNDS = 15;
const TIMEOUT_MS = 200_000;
/** The template gives an upstream on this port an invalid parameter. */
const BROKEN_PORT = 9;

/** Performs the measured action of a round, and returns the daemon's milliseconds of processor time. */
type Cost = (round: number) => Promise<number>;

const example = (name: string): string => readFileSync(join(root, 'examples/many-sites', name), 'utf8');

function siteKey(site: number, port: number): readonly [string, string] {
  const name = siteName(site);
  return [`/sites/${name}`, `domains: [${name}]\nupstreams: [127.0.0.1:${port}]\ncertificate: ${name}\n`];
}

function contentOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    // The file hasn't been written yet.
    return '';
  }
}

export async function until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!(await isDone())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await sleep(50);
  }
}

async function connect({ endpoint }: Server): Promise<LoadClient> {
  const client = await LoadClient.connect(endpoint);
  onFinished(() => client.close());
  return client;
}

/** Starts nginx in a copy of examples/many-sites, with a log that shows each reload. */
async function startNginx(): Promise<Service> {
  const [plain, tls] = [await claimPort(), await claimPort()];
  const read = (name: string) => example(name).replace(':8080', `:${plain}`).replace(':8443', `:${tls}`);
  const breakable = `{{this}}{{#if (eq this "127.0.0.1:${BROKEN_PORT}")}} nonsense{{/if}};`;
  const files = new Map([
    ['nginx.conf', read('nginx.conf').replace('error.log;', 'error.log notice;')],
    ['templates/certificate.hbs', read('templates/certificate.hbs')],
    ['templates/site.hbs', read('templates/site.hbs').replace('{{this}};', breakable)],
  ]);
  const service = await Service.startWithFiles(nginx, plain, files);
  onFinished(() => service.remove());
  // The daemon runs in another directory, so it needs absolute paths.
  const resources = example('conf.d/sites.toml').replace(/(dest|config) = "/g, `$&${service.directory}/`);
  mkdirSync(join(service.directory, 'conf.d'));
  writeFileSync(join(service.directory, 'conf.d/sites.toml'), resources);
  return service;
}

/** Starts nginx and a daemon, and waits until nginx has loaded `count` sites with their certificates. */
async function startHost(count: number) {
  const { directory } = await startNginx();
  const server = await Server.start('confetd', [
    `--confdir=${directory}`,
    `--max-txn-ops=${2 * Math.max(count, BATCH)}`,
  ]);
  onFinished(() => server.remove());
  const client = await connect(server);
  const write = (writes: Writes) => client.call(PATHS.txn, putAll(writes));
  const confetctl = (...args: string[]) =>
    runToExit(directory, [`--endpoints=${server.endpoint}`, ...args], selected.confetctl);
  const logged = (text: string) => contentOf(join(directory, 'error.log')).split(text).length - 1;
  const hasPort = (site: number, port: number) =>
    contentOf(join(directory, `site-${siteName(site)}.conf`)).includes(`127.0.0.1:${port};`);

  await write([...(await certificateKeys(count)), ...numbers(count).map((site) => siteKey(site, 1000))]);
  await until('the sites', () => numbers(count).every((site) => hasPort(site, 1000)));
  await confetctl('wait', '--timeout=55s');

  const check: Cost = async (round) => {
    writeFileSync(
      join(directory, 'site.json'),
      JSON.stringify(Object.fromEntries([siteKey(0, 2000 + round)])),
    );
    const beforeMs = server.cpuMs();
    await confetctl('apply', '--dry-run', 'site.json');
    await untilIdle([server.pid]);
    return server.cpuMs() - beforeMs;
  };
  const change: Cost = async (round) => {
    const [beforeMs, starts] = [server.cpuMs(), logged('start worker processes')];
    await write([siteKey(0, 3000 + round)]);
    await until('the reload', () => logged('start worker processes') > starts);
    await sleep(AFTER_RELOAD_MS);
    if (!hasPort(0, 3000 + round)) throw new Error('the change was not applied');
    return server.cpuMs() - beforeMs;
  };
  /** Changes all sites, and breaks one. Returns the number of reload signals until the others stay in place. */
  const breakOne = async (): Promise<number> => {
    const [broken, before] = [Math.floor(0.6 * count), logged('(SIGHUP) received')];
    await write(numbers(count).map((site) => siteKey(site, site === broken ? BROKEN_PORT : 4000)));
    const isApplied = () => numbers(count).every((site) => hasPort(site, site === broken ? 1000 : 4000));
    await until('the good sites', async () => isApplied() && sleep(AFTER_RELOAD_MS).then(isApplied));
    return logged('(SIGHUP) received') - before;
  };
  return { check, change, breakOne };
}

/** Starts three members, of which the first has `count` more files. The result measures a change on the others, and on the first. */
async function startCluster(count: number): Promise<(round: number) => Promise<readonly number[]>> {
  const members: { server: Server; directory: string }[] = [];
  const one = { name: 'one', keys: ['/one'], engine: 'tmpl', template: '{{getv "/one" ""}}' } as const;
  for (const index of numbers(3)) {
    const directory = await makeDirectory('sites');
    onFinished(() => removeDirectory(directory));
    await writeConfdir(directory, index === 0 ? [one, SITES] : [one]);
    const server = await Server.prepare('confetd', () => [
      `--name=m${index}`,
      `--initial-cluster=${members.map((member, at) => `m${at}=${member.server.peerUrl}`).join()}`,
      `--confdir=${directory}`,
    ]);
    onFinished(() => server.remove());
    members.push({ server, directory });
  }
  await Promise.all(members.map(({ server }) => server.run()));
  const [large] = members;
  if (large === undefined) throw new Error('the cluster has no member');
  const client = await connect(large.server);
  await putSites(client, count);
  await until('the files', () => contentOf(destination(large.directory, `site-${count - 1}`)) !== '');
  await untilIdle([large.server.pid]);
  return async (round) => {
    const beforeMs = members.map(({ server }) => server.cpuMs());
    for (const change of numbers(CHANGES_PER_ROUND)) {
      const value = `${round}.${change}`;
      await client.call(PATHS.put, put('/one', value));
      await until('the change', () =>
        members.every(({ directory }) => contentOf(destination(directory, 'one')) === value),
      );
      await sleep(AFTER_REPORT_MS);
    }
    const [many = 0, second = 0, third = 0] = members.map(
      ({ server }, at) => (server.cpuMs() - (beforeMs[at] ?? 0)) / CHANGES_PER_ROUND,
    );
    return [(second + third) / 2, many];
  };
}

/** A comparison of the processor time with few and with many sites or files. */
export function comparison(bench: Bench, what: string, few: string, many: string) {
  const time = (size: string) => figure(`${what}, processor time: ${size}`, 'ms');
  const ratio = figure(`${what}, processor time: ${many}, of ${few}`, '×');
  return {
    isWanted: bench.wants(ratio),
    run: async (measure: (round: number) => Promise<readonly number[]>): Promise<void> => {
      const { report } = bench;
      const rounds = bench.quick ? bench.rounds : Math.max(bench.rounds, MIN_ROUNDS);
      // Round 0 is a warm-up, which the report ignores.
      for (let round = 0; round <= rounds; round++) {
        report.round = round;
        const [fewMs = 0, manyMs = 0] = await measure(round);
        report.add(time(few), 'confetd', fewMs);
        report.add(time(many), 'confetd', manyMs);
        report.add(ratio, 'confetd', manyMs / fewMs);
      }
    },
  };
}

async function oneSite(bench: Bench): Promise<void> {
  const count = bench.quick ? 2 * FEW : 1_000;
  const wanted = (['change', 'check'] as const)
    .map((action) => ({
      action,
      ...comparison(bench, `${action} of one site`, `${FEW} sites`, `${count.toLocaleString('en')} sites`),
    }))
    .filter(({ isWanted }) => isWanted);
  if (wanted.length === 0) return;
  const hosts = [await startHost(FEW), await startHost(count)];
  for (const { action, run } of wanted)
    await run((round) => Promise.all(hosts.map((host) => host[action](round))));
}

async function brokenSite({ wants, report }: Bench): Promise<void> {
  const reloads = figure(`one broken site among ${BATCH} changed ones`, 'reloads');
  if (!wants(reloads)) return;
  const host = await startHost(BATCH);
  report.round = 1;
  report.add(reloads, 'confetd', await host.breakOne());
}

async function member(bench: Bench): Promise<void> {
  const count = bench.quick ? 100 : 3_000;
  const { isWanted, run } = comparison(
    bench,
    'change on a member',
    '1 file',
    `${count.toLocaleString('en')} files`,
  );
  if (isWanted) await run(await startCluster(count));
}

/** Measures how the work for one site grows with the number of other sites. */
export async function sites(bench: Bench): Promise<void> {
  if (!bench.kinds.includes('confetd')) return;
  const measurements = { 'one site': oneSite, 'a broken site': brokenSite, 'a member': member };
  for (const [name, measure] of Object.entries(measurements))
    await bench.attempt(name, 'confetd', () => withCleanups(() => measure(bench)));
}
