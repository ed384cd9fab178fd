import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { bundledModules } from '../../support/bundle.ts';
import { Child } from '../../support/child.ts';
import { confetctl } from '../../support/confetctl.ts';
import {
  claimPort,
  Daemon,
  eventually,
  scratch,
  waitForFile,
  withArguments,
  writeFiles,
} from '../../support/daemon.ts';
import { NPM_CONFETD } from '../../support/programs.ts';

/** Runs in each thread, and appends the files and the modules of Node.js that it loads to a file of that thread. */
const RECORDER = `const Module = require('node:module');
const { appendFileSync } = require('node:fs');
const thread = () => /(\\w+)-thread[.]cjs$/.exec(process.argv[1])?.[1] ?? 'main';
const { require: original } = Module.prototype;
Module.prototype.require = function (name) {
  const path = Module.isBuiltin(name) ? name.replace(/^(node:)?/, 'node:') : Module._resolveFilename(name, this);
  appendFileSync(process.env.LOADED + '.' + thread(), path + '\\n');
  return original.call(this, name);
};`;

/** Starts a daemon with one Go template, and waits for the file. */
async function startRecorded(args: readonly string[]) {
  const cwd = scratch();
  writeFiles(cwd, {
    'templates/a.tmpl': '{{getv "/a" "none"}}\n',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${cwd}/a.out"\nkeys = ["/a"]\n`,
    'recorder.ts': RECORDER,
  });
  const env = { LOADED: join(cwd, 'loaded'), NODE_OPTIONS: `--require ${join(cwd, 'recorder.ts')}` };
  const daemon = new Child(...withArguments(NPM_CONFETD, ['--confdir', cwd, ...args]), { cwd, env });
  onTestFinished(async () => {
    await daemon.end('SIGTERM');
  });
  await waitForFile(join(cwd, 'a.out'), (text) => text === 'none\n');
  // A change makes both threads load what they need for it.
  const endpoint = args[args.findIndex((arg) => arg === '--listen-client-urls' || arg === '--node') + 1];
  const put = ['--endpoints', endpoint ?? '', 'put', '/a', 'changed'];
  await eventually(async () => expect((await confetctl(put)).exitCode).toBe(0));
  await waitForFile(join(cwd, 'a.out'), (text) => text === 'changed\n');
  /** The matching modules that a thread has loaded: paths in src/, paths of packages, and `node:NAME`. */
  const loaded = (thread: 'main' | 'renderer' | 'state', pattern: RegExp): string[] =>
    [...new Set(readFileSync(`${env.LOADED}.${thread}`, 'utf8').split('\n'))]
      .flatMap((path) => (path.includes('/dist/main/') ? bundledModules(path) : [path]))
      .filter((path) => pattern.test(path));
  return { daemon, loaded };
}

async function freeUrls(): Promise<string[]> {
  const [client, peer] = [`http://127.0.0.1:${await claimPort()}`, `http://127.0.0.1:${await claimPort()}`];
  return ['--listen-client-urls', client, '--advertise-client-urls', client, '--listen-peer-urls', peer];
}

async function startStore(): Promise<Daemon> {
  const store = await Daemon.start({ args: ['--no-render'] });
  onTestFinished(async () => {
    await store.stop();
  });
  return store;
}

const UNNEEDED_BY_RENDERER =
  /^(store|server|fleet|cli\/confetctl)\/|^client\/client|^node:(tls|https?|http2|sqlite|zlib)$|\/node_modules\/(@grpc|diff|execa|handlebars|pino|prom-client|re2js|yaml)\//;
const UNNEEDED_BY_MAIN =
  /^render\/(template\/engines|engine\/controller)\/|^cli\/confetctl\/|\/node_modules\/(chokidar|execa|handlebars)\//;

test('a member loads neither the client nor the proxy', async () => {
  const { loaded } = await startRecorded(await freeUrls());
  expect(loaded('main', /^store\/raft\//)).not.toEqual([]);
  expect(loaded('renderer', /^render\/reconcile\//)).not.toEqual([]);
  expect(loaded('main', /^(client\/client|server\/proxy\/)|\/node_modules\/@grpc\//)).toEqual([]);
  expect(loaded('main', UNNEEDED_BY_MAIN)).toEqual([]);
  expect(loaded('state', /^store\/mvcc\/backend\/sqlite\//)).not.toEqual([]);
  expect(loaded('state', /^(store\/(raft|member)|server|render)\//)).toEqual([]);
  expect(loaded('renderer', UNNEEDED_BY_RENDERER)).toEqual([]);
});

test('a proxy loads no member', async () => {
  const store = await startStore();
  const cluster = `default=http://127.0.0.1:${store.peerPort}`;
  const { loaded } = await startRecorded([
    '--proxy',
    'on',
    '--initial-cluster',
    cluster,
    ...(await freeUrls()),
  ]);
  expect(loaded('main', /^store\/(raft|mvcc\/backend)\/|^node:sqlite$/)).toEqual([]);
  expect(loaded('renderer', UNNEEDED_BY_RENDERER)).toEqual([]);
});

test('a host that only renders loads no store, and has one connection to its cluster', async () => {
  const store = await startStore();
  const { daemon, loaded } = await startRecorded(['--backend', 'etcdv3', '--node', store.url, '--watch']);
  const unneeded =
    /^store\/|^server\/(grpc|http2|methods|proxy)\/|^node:sqlite$|\/node_modules\/(koffi|pino|prom-client)\//;
  expect(loaded('main', unneeded)).toEqual([]);
  expect(loaded('main', /^render\/(template\/engines|engine\/controller)\//)).toEqual([]);
  expect(loaded('renderer', UNNEEDED_BY_RENDERER)).toEqual([]);
  expect(connections(daemon.pid, store.clientPort)).toBe(1);
});

/** The number of TCP connections from a process to a port: see proc_net_tcp(5). */
function connections(pid: number, port: number): number {
  const sockets = readdirSync(`/proc/${pid}/fd`).map((fd) => readlinkSync(`/proc/${pid}/fd/${fd}`));
  const remote = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[2]?.endsWith(remote) && sockets.includes(`socket:[${fields[9]}]`)).length;
}
