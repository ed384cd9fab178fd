import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { benchPeer, confd } from '../../../test/support/peers.ts';
import { trackChild } from '../../cleanup.ts';
import { type Confd, originalConfd } from '../../confd.ts';
import { type Command, selected } from '../../distributions.ts';
import type { Bench } from '../../runner.ts';
import { withTimeout } from '../../timeout.ts';

const TIMEOUT_MS = 60_000;

/** The last release of confd, or the one that is installed. */
export function installedConfd({ kinds }: Bench): Confd | undefined {
  const path = kinds.includes('etcd') ? (benchPeer('confd-0.16', 'confd') ?? confd()) : undefined;
  return path === undefined ? undefined : originalConfd(path);
}

/** The renderers to compare by name: confetd, and this confd if there is one. */
export function renderers(other: Confd | undefined): ReadonlyMap<string, Confd | undefined> {
  return new Map([['confetd', undefined], ...(other === undefined ? [] : [[other.name, other] as const])]);
}

/**
 * Runs confetd, or another program, in a directory until it exits, and returns the duration of the whole process in
 * seconds. Fails if the process fails.
 */
export async function runToExit(
  directory: string,
  flags: readonly string[],
  [command, ...args]: Command = selected.confetd,
  env: Readonly<Record<string, string>> = {},
): Promise<number> {
  let output = '';
  const began = performance.now();
  const child = spawn(command, [...args, ...flags], {
    stdio: ['ignore', 'pipe', 'pipe'],
    cwd: directory,
    env: { ...process.env, ...env },
  });
  trackChild(child);
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      output = (output + chunk.toString()).slice(-2048);
    });
  }
  const [code] = await withTimeout(TIMEOUT_MS, `the exit of ${command}`, once(child, 'exit')).catch(
    (error: unknown) => {
      child.kill('SIGKILL');
      throw error;
    },
  );
  const seconds = (performance.now() - began) / 1000;
  if (code !== 0) throw new Error(`${command} exited with ${code}: ${output}`);
  return seconds;
}
