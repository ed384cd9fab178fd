import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../support/child.ts';
import { claimPort, eventually } from '../../support/daemon.ts';
import { NOTHING_CHANGED } from '../../support/messages.ts';
import { peers } from '../../support/peers.ts';
import { freeLoopbackNetwork } from './terminal.ts';
import { sortLines, Tutorial } from './tutorial.ts';

/** On a terminal, the progress of a drain is a status line that disappears. */
const withoutProgress = (output: string): string => output.replace(/^draining .*: waiting for .*\n/gm, '');

/** Whether `wait` lists the file depends on how far the daemon has got when the command starts. */
const LISTING = /^sites\/web\.conf +rev .*\n/m;

test.runIf(peers('nginx'))(
  'the nginx tutorial works as typed, and prints what it shows',
  { timeout: 240_000 },
  async () => {
    const address = `${freeLoopbackNetwork()}1`;
    const endpoint = `http://127.0.0.1:${await claimPort()}`;
    const text = readFileSync('docs/tutorial/nginx.md', 'utf8')
      .replaceAll('127.0.0.1', address)
      .replaceAll('myhost', hostname());
    const tutorial = await Tutorial.install(text, {
      CONFETD_LISTEN_CLIENT_URLS: endpoint,
      CONFETD_ADVERTISE_CLIENT_URLS: endpoint,
      CONFETD_LISTEN_PEER_URLS: `http://127.0.0.1:${await claimPort()}`,
      ETCDCTL_ENDPOINTS: endpoint,
    });
    const directory = join(tutorial.home, 'confetd-nginx');
    onTestFinished(async () => {
      await run('/bin/sh', ['-c', `kill $(cat ${directory}/nginx.pid)`]);
    });
    const servers = [8001, 8002].map((port) => `http://${address}:${port}/`);

    for (const label of ['directory', 'servers', 'nginx', 'template', 'resource', 'daemon'])
      await tutorial.type(label);
    for (const url of [...servers, `${endpoint}/readyz/render`])
      await eventually(async () => expect((await fetch(url)).ok).toBe(true));
    expect(readFileSync(join(directory, 'sites/web.conf'), 'utf8')).toContain(':9 down;');
    await tutorial.type('add');
    await tutorial.type('file');
    // For a moment after a reload, nginx's old worker also accepts requests.
    await eventually(() => tutorial.type('requests', { normalize: sortLines }));
    await tutorial.type('status');

    await tutorial.type('bad value', { failures: 1 });
    await tutorial.type('bad template', { failures: 1, normalize: (output) => output.replace(LISTING, '') });
    // A retry of the broken template may be under way during these two steps.
    await eventually(() => tutorial.type('intact'));
    const unchanged = `${NOTHING_CHANGED} 3\n`;
    await tutorial.type('repair', { normalize: (output) => output.replace(LISTING, unchanged) });

    // If the drain ended early, `a` would be killed before it has answered.
    await tutorial.type('drain', { normalize: withoutProgress });
    for (const label of ['answers', 'remaining', 'stop']) await tutorial.type(label);
    expect(existsSync(directory)).toBe(false);
    for (const url of [...servers, endpoint, `http://${address}:8080/`])
      await eventually(() => expect(fetch(url)).rejects.toThrow());
    tutorial.expectAllTyped();
  },
);
