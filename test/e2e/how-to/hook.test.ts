import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { peers } from '../../support/peers.ts';
import { Reader } from './reader.ts';

test('a hook that fails says why, and gets its change once it is repaired', async () => {
  const reader = await Reader.open('hooks');
  await reader.startDaemon();
  const status = () => reader.run(reader.inline('confetctl status'));
  // Keys that were written before the hook has started don't trigger it.
  await expect.poll(async () => (await status()).stdout).toMatch(/^up to date +.*releases#1/m);

  expect(await reader.follow('fail', 1)).toContain('log/releases.txt');
  expect(await status()).toMatchObject({ code: 1 });
  // A change that the hook doesn't read has succeeded nevertheless.
  expect(await reader.run(`echo 'other: 1' | confetctl apply --wait -`)).toMatchObject({
    code: 0,
    stderr: expect.not.stringContaining('warning'),
  });
  expect(await reader.run('confetctl wait')).toMatchObject({ code: 1 });

  await reader.follow('repair');
});

test('the variants run for each change, or once for a batch', async () => {
  const reader = await Reader.open('hooks', [], { 'app --reload': 'wc -l >> reloads.txt' });
  await reader.startDaemon();
  await expect.poll(() => reader.run('confetctl wait')).toMatchObject({ code: 0 });
  await reader.run(`echo '{jobs: {a: 1, b: 2}, app: {a: 1, b: 2}}' | confetctl apply --wait -`);
  expect((await reader.run('cat jobs.txt reloads.txt')).stdout).toBe(
    '/jobs/a is now 1\n/jobs/b is now 2\n2\n',
  );
});

test.skipIf(!peers('jq'))(
  'a command posts each put to a chat service, and again after an error',
  async () => {
    const bodies: unknown[] = [];
    const chat = createServer((request, response) => {
      void json(request).then((body) => response.writeHead(bodies.push(body) === 1 ? 503 : 200).end());
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void chat.close());
    await once(chat, 'listening');
    const url = `http://127.0.0.1:${(chat.address() as AddressInfo).port}`;
    const reader = await Reader.open('hooks', [], { 'https://chat.example.com': url });
    await reader.startDaemon();
    await expect.poll(() => reader.run('confetctl wait')).toMatchObject({ code: 0 });
    expect(await reader.run(`confetctl put --wait /announcements/a '"new"'`)).toMatchObject({ code: 0 });
    expect(await reader.run('confetctl del --wait /announcements/a')).toMatchObject({ code: 0 });
    await expect
      .poll(async () => JSON.parse((await reader.run('confetctl status -w json')).stdout).hooks, {
        timeout: 30_000,
      })
      .toContainEqual(expect.objectContaining({ name: 'chat#1', runs: 3 }));
    expect(bodies).toEqual(
      Array(2).fill({ text: expect.stringMatching(/^account \S+ set \/announcements\/a to "new"$/) }),
    );
  },
);
