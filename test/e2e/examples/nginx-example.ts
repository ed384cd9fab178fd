// What the tests of the examples with a list of servers behind nginx have in common.
import { expect, onTestFinished } from 'vitest';
import type { Child } from '../../support/child.js';
import { eventually } from '../../support/daemon.js';
import { Load } from '../services/load.js';
import type { Example } from './example.js';

/** Starts confetd. nginx is stopped after the test, even if that doesn't reach the README's last step. */
export async function prepare(example: Example): Promise<void> {
  await example.startDaemon();
  onTestFinished(async () => void (await example.run('kill $(cat nginx.pid)')));
}

/** Waits until the follower has printed each line of a block, with any numbers. `…` stands for other lines. */
export async function expectPrinted(follower: Child, block: string): Promise<void> {
  const general = (text: string): string => text.replace(/\d[\d.]*/g, 'N');
  for (const line of block.trim().split(/\n(?:…\n)?/))
    await follower.until(() => general(follower.output).includes(general(line)), line);
}

/** Sends requests from nginx's first answer until `steps` has ended, and expects none to fail. */
export async function underTraffic(example: Example, steps: () => Promise<void>): Promise<void> {
  const port = example.port(8080);
  await eventually(async () => expect(await (await fetch(`http://127.0.0.1:${port}/`)).text()).toBe('a\n'));
  const load = new Load(port, 50);
  onTestFinished(async () => void (await load.stop()));
  await steps();
  const { requests, failures } = await load.stop();
  expect(failures).toEqual([]);
  expect(requests).toBeGreaterThan(0);
}

export async function storedServers(example: Example): Promise<readonly string[]> {
  const { stdout } = await example.run('confetctl get --prefix /services/web/ --print-value-only');
  return stdout.match(/\S+/g) ?? [];
}

/** Follows a README in which a server comes, another one is drained, and then the source fails. */
export async function followReadme(example: Example): Promise<void> {
  await prepare(example);
  await example.type('start');
  await example.shows('list');
  const follower = example.start('follow');
  await underTraffic(example, async () => {
    await example.type('comes');
    await example.shows('both');
    await example.type('goes');
    await expectPrinted(follower, example.block('gone'));
    await example.shows('kept');
    await example.type('fails');
    await expectPrinted(follower, example.block('failure'));
    expect(await storedServers(example)).toHaveLength(1);
    await example.shows('kept');
  });
  await example.type('stop');
}
