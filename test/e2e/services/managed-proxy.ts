import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { CONFETD, type CommandLine } from '../../support/programs.ts';
import { type ProxyKind, resourceFiles } from './proxies.ts';

interface Setup {
  /** The sites of the main file. Each `{{…}}` in them renders its last quoted string until a key is put. */
  readonly sites: (port: number, directory: string) => string;
  /** More files, by their paths in the directory. `service` is the value of that setting. */
  readonly files?: (directory: string, service: string) => Record<string, string>;
  /** More settings for the main file's resource. */
  readonly settings?: string;
  /** More variables for the daemon. */
  readonly env?: Record<string, string>;
  readonly program?: CommandLine;
}

/** Starts a proxy, and a daemon that renders its main file from the keys below /main. Both end with the test. */
export async function startManagedProxy(
  kind: ProxyKind,
  { sites, files, settings = '', env: more, program = CONFETD }: Setup,
) {
  const directory = scratch();
  const port = await claimPort();
  const service = kind.service(directory);
  const template = kind.config(sites(port, directory));
  writeFiles(directory, {
    [kind.file]: template.replace(/\{\{.*?"([^"]*)"(?: \| raw)?\}\}(\{\{end\}\})?/g, '$1'),
    ...resourceFiles(directory, kind.file, template, ['/main'], `service = ${service}\n${settings}`),
    ...files?.(directory, service),
  });
  const page = async (path = '', at = port): Promise<string> =>
    (await fetch(`http://127.0.0.1:${at}/${path}`, { headers: { connection: 'close' } })).text();
  const master = kind.start(directory);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  await eventually(() => page(), { what: () => master.output });
  const env = { ...more, PATH: `${directory}:${process.env.PATH}` };
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory], env, program });
  onTestFinished(async () => {
    await daemon.stop();
  });
  await daemon.confetctl('wait', '--local');

  const children = (): string =>
    readFileSync(`/proc/${master.pid}/task/${master.pid}/children`, 'utf8').trim();
  const proxy = {
    directory,
    port,
    master,
    daemon,
    page,
    put: (key: string, value: string) => daemon.confetctl('put', '--wait', '--check=false', '--', key, value),
    async status(name = kind.file) {
      const { resources } = JSON.parse((await daemon.confetctl('status', '--local', '-w', 'json')).stdout);
      return resources.find(({ dest }: { dest: string }) => dest === join(directory, name));
    },
    /** The PID of the only worker, once the previous ones have exited. */
    worker: (other = ''): Promise<string> =>
      eventually(() => {
        const pids = children();
        expect(pids).toMatch(/^\d+$/);
        expect(pids).not.toBe(other);
        return pids;
      }),
    async reloadByHand(): Promise<string> {
      const before = await proxy.worker();
      master.signal(kind.name === 'nginx' ? 'SIGHUP' : 'SIGUSR2');
      return proxy.worker(before);
    },
    until: (check: () => Promise<void>, timeoutMs = 60_000) =>
      eventually(check, { timeoutMs, what: () => daemon.process.output }),
  };
  return proxy;
}
