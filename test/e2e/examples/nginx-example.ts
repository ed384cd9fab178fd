// What the tests of the examples with a list of servers behind nginx have in common.
import { expect } from 'vitest';
import type { Child } from '../../support/child.ts';
import { onFinished } from '../../support/cleanups.ts';
import { eventually } from '../../support/daemon.ts';
import { CONFETD } from '../../support/programs.ts';
import { Load } from '../services/load.ts';
import type { Example } from './example.ts';

/** Starts confetd. nginx is stopped after the test, even if that doesn't reach the README's last step. */
export async function prepare(example: Example, confetd = CONFETD): Promise<void> {
  await example.startDaemon(confetd);
  onFinished(async () => {
    await example.run('kill $(cat nginx.pid)');
  });
}

/** Waits until the list sync has printed each line of a block, with any numbers. `…` stands for other lines. */
export async function expectPrinted(listSync: Child, block: string): Promise<void> {
  const general = (text: string): string => text.replace(/\d[\d.]*/g, 'N');
  for (const line of block.trim().split(/\n(?:…\n)?/))
    await listSync.until(() => general(listSync.output).includes(general(line)), line);
}

/** The body of nginx's response for a service, or curl's error. */
export async function answerOf(example: Example, service = 'web'): Promise<string> {
  const { stdout, stderr } = await example.run(
    `curl -fsS -H 'Host: ${service}.example.com' http://127.0.0.1:${example.port(8080)}/`,
  );
  return stdout + stderr;
}

/** Runs the README's commands that wait until a server is in use, for this key. */
export async function untilInUse(example: Example, key: string): Promise<void> {
  await example.succeed(example.block('in use').replace(/^key=.*/, `key=${key}`));
}

/** Sends requests from nginx's first answer until `steps` has ended, and expects none to fail. */
export async function underTraffic(example: Example, steps: () => Promise<void>): Promise<void> {
  const port = example.port(8080);
  await eventually(async () => expect(await answerOf(example)).toBe('a\n'));
  const load = new Load(port, 50, { host: 'web.example.com' });
  onFinished(async () => {
    await load.stop();
  });
  await steps();
  const { requests, failures } = await load.stop();
  expect(failures).toEqual([]);
  expect(requests).toBeGreaterThan(0);
}

export async function storedServers(example: Example, prefix = '/services/'): Promise<readonly string[]> {
  const { stdout } = await example.run(`confetctl get --prefix ${prefix} --print-value-only`);
  return stdout.match(/\S+/g) ?? [];
}

/** Follows a README in which a server comes, another one is drained, and then the source fails. */
export async function followReadme(example: Example, blocksThatAdd = ['comes']): Promise<void> {
  await prepare(example);
  await example.type('start');
  const listSync = example.start('follow');
  await example.shows('list');
  await underTraffic(example, async () => {
    for (const label of blocksThatAdd) await example.type(label);
    await example.shows('both');
    await example.type('goes');
    await expectPrinted(listSync, example.block('gone'));
    await example.shows('kept');
    await example.type('fails');
    await expectPrinted(listSync, example.block('failure'));
    expect(await storedServers(example)).toHaveLength(1);
    await example.shows('kept');
  });
  await example.type('stop');
}
