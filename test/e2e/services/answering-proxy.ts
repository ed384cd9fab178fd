// A proxy that responds with the value of one key, for tests that compare what confetd reports with what clients get.

import { mkdirSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { Child } from '../../support/child.ts';
import { eventually } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { responseOf } from './load.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { NGINX, type ProxyKind } from './proxies.ts';

/** If two processes share a port evenly, so many connections miss one of them once in 10^12 times. */
const CONNECTIONS = 40;

/** The distinct bodies that new connections get, in alphabetical order. */
export async function answersAt(port: number, host = '127.0.0.1'): Promise<string[]> {
  const bodies = new Set<string>();
  for (let count = 0; count < CONNECTIONS; count++) {
    const socket = connect(port, host);
    socket.write('GET / HTTP/1.0\r\n\r\n');
    bodies.add((await responseOf(socket)).split('\r\n\r\n').at(-1) ?? '');
  }
  return [...bodies].sort();
}

/** A site that responds with `text`. With `reuseport`, each worker of nginx gets its share of the connections. */
export const siteOf = ({ name }: ProxyKind, address: string, text: string): string =>
  name === 'nginx'
    ? `server { listen ${address} reuseport; return 200 "${text}"; }\n`
    : `frontend web\n    bind ${address}\n    http-request return status 200 content-type text/plain string "${text}"\n`;

/** A process that has exited counts as gone even if its parent hasn't collected it. */
export function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

/** The processes that work in `directory` or name it in their arguments, whoever has started them. */
export function processesIn(directory: string): { pid: number; program: string }[] {
  return readdirSync('/proc').flatMap((name) => {
    try {
      const isInside =
        readlinkSync(`/proc/${name}/cwd`) === directory ||
        readFileSync(`/proc/${name}/cmdline`, 'utf8').includes(directory);
      return isInside ? [{ pid: Number(name), program: readlinkSync(`/proc/${name}/exe`) }] : [];
    } catch {
      // The entry isn't a process, or the process has exited.
      return [];
    }
  });
}

/** Kills {@link processesIn} after the test. Those that have gone into the background aren't children of the test. */
function killAfterTest(directory: string): void {
  onTestFinished(() =>
    eventually(() => {
      const left = processesIn(directory);
      for (const { pid } of left) process.kill(pid, 'SIGKILL');
      expect(left).toEqual([]);
    }),
  );
}

/** An nginx that goes into the background, which an upgrade of its binary requires. */
export const DETACHED_NGINX: ProxyKind = {
  ...NGINX,
  start(directory) {
    mkdirSync(`${directory}/run`, { recursive: true });
    const args = ['-p', directory, '-c', `${directory}/nginx.conf`];
    return new Child(peer('nginx') ?? 'nginx', args, { cwd: directory });
  },
};

type Setup = Parameters<typeof startManagedProxy>[1];

/** Starts a managed proxy that responds with the value of /main/text, at first `old`. `more` follows its site. */
export async function startAnsweringProxy(
  kind: ProxyKind,
  { more, ...setup }: Omit<Setup, 'sites'> & { readonly more?: (directory: string) => string } = {},
) {
  const proxy = await startManagedProxy(kind, {
    ...setup,
    sites: (port, directory) => {
      killAfterTest(directory);
      return (
        siteOf(kind, `127.0.0.1:${port}`, '{{getv "/main/text" "old" | raw}}') + (more?.(directory) ?? '')
      );
    },
  });
  const { daemon, directory, port } = proxy;
  const dest = join(directory, kind.file);
  const answers = (): Promise<string[]> => answersAt(port);
  return {
    ...proxy,
    dest,
    answers,
    file: (): string => readFileSync(dest, 'utf8'),
    /** Puts the text `new`, and waits for the result. */
    change: (...flags: readonly string[]) =>
      daemon.confetctl('put', '--wait', '--timeout=90s', ...flags, '/main/text', 'new'),
    /** Resolves with the PID in nginx's PID file, once that isn't `other`. */
    nginxMaster: (other = 0): Promise<number> =>
      eventually(() => {
        const pid = Number(readFileSync(join(directory, 'run/nginx.pid'), 'utf8'));
        expect([0, other]).not.toContain(pid);
        return pid;
      }),
    /** Waits until the file is up to date, and expects all clients to get `text` from then on. */
    async expectUpToDate(text = 'new'): Promise<void> {
      await proxy.until(
        async () => expect(await proxy.status()).toMatchObject({ state: 'up_to_date' }),
        30_000,
      );
      expect(await answers()).toEqual([text]);
    },
  };
}

export type AnsweringProxy = Awaited<ReturnType<typeof startAnsweringProxy>>;
