// A file is already right when confetd first sees it, but its service may have been started before it was written.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { claimPort, Daemon, eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { HAPROXY, NGINX, type ProxyKind, resourceFiles } from './proxies.ts';

/** Starts a proxy that responds with `old`. Its template takes the text from the key /text. */
async function startProxy(kind: ProxyKind) {
  const directory = scratch();
  const port = await claimPort();
  const config = (text: string): string =>
    kind.config(
      kind === NGINX
        ? `server { listen 127.0.0.1:${port}; return 200 "${text}"; }`
        : `frontend web\n    bind 127.0.0.1:${port}\n    http-request return status 200 content-type text/plain string "${text}"`,
    );
  const settings = `service = ${kind.service(directory)}`;
  writeFiles(directory, {
    [kind.file]: config('old'),
    ...resourceFiles(directory, kind.file, config('{{getv "/text"}}'), ['/text'], settings),
  });
  const master = kind.start(directory);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  const page = async () =>
    (await fetch(`http://127.0.0.1:${port}`, { headers: { connection: 'close' } })).text();
  const children = (): string => readFileSync(`/proc/${master.pid}/task/${master.pid}/children`, 'utf8');
  /** The only worker, once the previous one has exited. */
  const worker = (): Promise<string> =>
    eventually(() => {
      expect(children()).toMatch(/^\d+ $/);
      return children();
    });
  await eventually(page, { what: () => master.output });
  /** Runs a one-shot that has no record. */
  const once = (text: string, ...args: string[]) =>
    runConfetd([...args, '--backend', 'env', '--confdir', directory], {
      cwd: directory,
      env: { TEXT: text, CONFETD_STATE_HOME: scratch() },
    });
  return {
    directory,
    worker,
    serves: () => worker().then(page),
    apply: async (text: string) => (await once(text, '--onetime', '--strict')).code,
    async renderByHand(text: string): Promise<void> {
      const { stdout } = await once(text, 'render', kind.file);
      expect(stdout).toBe(config(text));
      writeFileSync(join(directory, kind.file), stdout);
    },
  };
}

for (const kind of [NGINX, HAPROXY])
  describe.skipIf(peer(kind.name) === undefined)(`a file of ${kind.name} that is already right`, () => {
    test('is reloaded by a one-shot only while it is newer than the workers', async () => {
      const proxy = await startProxy(kind);
      const first = await proxy.worker();
      expect([await proxy.apply('old'), await proxy.worker()]).toEqual([0, first]);
      await proxy.renderByHand('new');
      expect([await proxy.apply('new'), await proxy.serves()]).toEqual([0, 'new']);
      const second = await proxy.worker();
      expect([await proxy.apply('new'), await proxy.worker()]).toEqual([0, second]);
    });

    test('is reloaded by a daemon before a wait for its value succeeds', async () => {
      const proxy = await startProxy(kind);
      await proxy.renderByHand('new');
      const daemon = await Daemon.start({ cwd: proxy.directory, args: ['--confdir', proxy.directory] });
      onTestFinished(async () => {
        await daemon.stop();
      });
      expect(await daemon.confetctl('put', '--wait', '--strict', '/text', 'new')).toMatchObject({ code: 0 });
      expect(await proxy.serves()).toBe('new');
    });
  });
