// A host with one file, whose service is a load balancer, and the ways in which a user asks about it.
import { join } from 'node:path';
import type { LoadBalancer } from '../../../src/services/index.ts';
import { confetctl, type Run } from '../../support/confetctl.ts';
import { claimPort, directoryWith, writeFiles } from '../../support/daemon.ts';
import { SimulatedService } from '../../unit/render/scenarios/support/simulated-service.ts';
import { type RunningDaemon, runOneShot, startDaemon } from './internals.ts';

export type Files = Readonly<Record<string, string>>;

export const KEY = '/web/a';
const SERVER = '10.0.0.1:80';

/** A service that takes every file, and has drained every server. */
export class Balancer extends SimulatedService {
  readonly loadBalancer: LoadBalancer = {
    drainState: async () => ({ state: { state: 'drained' }, identification: IDENTIFIED }),
    lookUp: async () => new Map(),
    readiness: async () => ({ state: 'ready' }),
  };
}

const IDENTIFIED = { peers: [], unlisted: [], unconfirmed: [] };

/** `settings` are added to the file's resource, and `files` to the directory. */
export interface Setup {
  readonly settings?: string;
  readonly files?: Files;
}

function createConfdir({ settings = '', files }: Setup): string {
  const directory = directoryWith({ 'templates/web.tmpl': `{{getv "${KEY}" "none"}}\n`, ...files });
  const resource = `[template]
src = "web.tmpl"
dest = "${directory}/web.conf"
keys = ["/web"]
min_reload_interval = "0s"
service = "web.service"
${settings}
`;
  writeFiles(directory, { 'conf.d/web.toml': resource });
  return directory;
}

export class Host {
  readonly daemon: RunningDaemon;
  readonly directory: string;
  readonly #url: string;
  #changes = 0;

  private constructor(daemon: RunningDaemon, directory: string, url: string) {
    this.daemon = daemon;
    this.directory = directory;
    this.#url = url;
  }

  static async start(setup: Setup): Promise<Host> {
    const directory = createConfdir(setup);
    const [url, peerUrl] = [`http://127.0.0.1:${await claimPort()}`, `http://127.0.0.1:${await claimPort()}`];
    const daemon = await startDaemon([
      ...['--name', 'a', '--confdir', directory, '--data-dir', join(directory, 'data')],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
    ]);
    return new Host(daemon, directory, url);
  }

  confetctl(...args: readonly string[]): Promise<Run> {
    return confetctl(['--endpoints', this.#url, ...args]);
  }

  get(path: string): Promise<Response> {
    return fetch(this.#url + path);
  }

  /** Gives the file's key a new value. */
  change(flags: readonly string[], value = `10.0.1.${++this.#changes}:80`): Promise<Run> {
    return this.confetctl('put', KEY, value, ...flags);
  }

  drain(flags: readonly string[], value?: string): Promise<Run> {
    return this.change([`--drain=${SERVER}`, ...flags], value);
  }

  awaitDrain(flags: readonly string[]): Promise<Run> {
    return this.confetctl('wait', `--drain=${SERVER}`, ...flags);
  }
}

/** Renders the file for the first time, and returns the exit code. */
export function oneShot(setup: Setup, flags: readonly string[], value = SERVER): Promise<number> {
  const keys = JSON.stringify({ web: { a: value } });
  const directory = createConfdir({ ...setup, files: { ...setup.files, 'keys.json': keys } });
  const source = ['--backend', 'file', '--file', join(directory, 'keys.json')];
  return runOneShot(['--confdir', directory, ...source, ...flags]);
}
