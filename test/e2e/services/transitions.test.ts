// An nginx that somebody else starts, stops or restarts gives no verdict on a file. There is no systemd here.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, openSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { type AnsweringProxy, DETACHED_NGINX, isRunning, startAnsweringProxy } from './answering-proxy.ts';

const startNginx = (settings = ''): Promise<AnsweringProxy> =>
  startAnsweringProxy(DETACHED_NGINX, {
    more: () => 'include pause;',
    files: () => ({ pause: '' }),
    settings,
  });

const gone = (pid: number): Promise<void> => eventually(() => expect(isRunning(pid)).toBe(false));

/**
 * Stops nginx, and starts one that reads the main file and then waits until `resume` is called, as it would for a slow
 * name server. What holds it up is a named pipe in place of an included file, which no other process gets to see.
 */
async function beginSlowStart(nginx: AnsweringProxy) {
  const master = await nginx.nginxMaster();
  process.kill(master, 'SIGTERM');
  await gone(master);
  const [included, pipe] = [join(nginx.directory, 'pause'), join(nginx.directory, 'pipe')];
  rmSync(included);
  execFileSync('mkfifo', [included]);
  const starting = DETACHED_NGINX.start(nginx.directory);
  await eventually(() =>
    expect(readFileSync(`/proc/${starting.pid}/wchan`, 'utf8')).toMatch(
      /wait_for_partner|fifo_open|pipe_wait/,
    ),
  );
  renameSync(included, pipe);
  writeFileSync(included, '');
  return {
    async resume(): Promise<void> {
      expect(isRunning(starting.pid), 'the starting nginx has been ended').toBe(true);
      closeSync(openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK));
      expect(await starting.exited, starting.output).toMatchObject({ code: 0 });
    },
  };
}

async function startAgain(nginx: AnsweringProxy, master: number): Promise<void> {
  await gone(master);
  const started = DETACHED_NGINX.start(nginx.directory);
  expect(await started.exited, started.output).toMatchObject({ code: 0 });
}

describe.skipIf(peer('nginx') === undefined)('a good change', () => {
  test('during a start that takes 2 s is loaded after the start', async () => {
    const nginx = await startNginx();
    const start = await beginSlowStart(nginx);
    const changed = nginx.change('--strict');
    expect(await Promise.race([changed, sleep(2_000, 'still waiting')])).toBe('still waiting');
    await start.resume();
    expect(await changed, (await changed).stderr).toMatchObject({ code: 0 });
    expect(await nginx.answers()).toEqual(['new']);
  });

  test('during a start that outlasts the timeout fails, is not rolled back, and is loaded after the start', async () => {
    const nginx = await startNginx('reload_cmd_timeout = "2s"');
    const start = await beginSlowStart(nginx);
    const { code, stderr } = await nginx.change();
    expect([code, stderr]).toEqual([1, expect.stringMatching(/start/)]);
    expect(stderr).not.toMatch(/rejected|restored/);
    expect((await nginx.status()).state).not.toBe('up_to_date');

    await start.resume();
    await nginx.expectUpToDate();
  });

  test('during a graceful stop is served by the next nginx', async () => {
    const nginx = await startNginx();
    const master = await nginx.nginxMaster();
    const client = connect(nginx.port, '127.0.0.1');
    onTestFinished(() => void client.destroy());
    client.write('GET / HTTP/1.0\r\n');
    await once(client, 'connect');
    // nginx accepts connections in order, so it has begun to read the unfinished request by the end of this one.
    await nginx.page();
    process.kill(master, 'SIGQUIT');
    await eventually(() => expect(nginx.page()).rejects.toThrow());

    const changed = nginx.change();
    // The request outlasts the timeout of the proof, which is 3 s.
    await Promise.race([changed, sleep(5_000)]);
    expect(isRunning(master)).toBe(true);
    client.write('\r\n');
    expect(String(await once(client, 'data'))).toContain('200 OK');
    client.destroy();
    await startAgain(nginx, master);
    expect(await changed, (await changed).stderr).toMatchObject({ code: 0 });
    expect(await nginx.answers()).toEqual(['new']);
    await nginx.expectUpToDate();
  });

  test("is not rolled back for somebody's restart during its reload", async () => {
    const nginx = await startNginx();
    const master = await nginx.nginxMaster();
    // A suspended master makes the reload last until the restart has begun.
    process.kill(master, 'SIGSTOP');
    const changed = nginx.change();
    await nginx.until(async () => {
      const isHangupPending = /^ShdPnd:\s+\w+[13579bdf]$/m;
      expect(readFileSync(`/proc/${master}/status`, 'utf8')).toMatch(isHangupPending);
    });
    process.kill(master, 'SIGTERM');
    process.kill(master, 'SIGCONT');
    // Between the stop and the start, there is a moment without any nginx.
    await Promise.race([changed, sleep(1_000)]);
    await startAgain(nginx, master);
    expect(await changed, (await changed).stderr).toMatchObject({ code: 0 });
    expect(await nginx.answers()).toEqual(['new']);
    await nginx.expectUpToDate();
  });
});
