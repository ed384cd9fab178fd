import { existsSync, readFileSync } from 'node:fs';
import type { Command, Distribution } from '../distributions.ts';
import { LoadClient } from '../grpc-load.ts';
import type { ProcessGroup } from '../reloads/process-group.ts';
import { destination, type Sample } from '../scenarios/render/confdir.ts';
import type { Server } from '../servers.ts';
import { sleep } from '../timeout.ts';
import type { Subject } from './samples.ts';

const POLL_MS = 5;
const FILES_TIMEOUT_MS = 60_000;

/** The programs that are compared. */
export interface Programs {
  readonly distributions: readonly Distribution[];
  /** Their paths. Undefined if only confetd is measured; then it is also the store for its clients. */
  readonly peers: { readonly confd: string; readonly etcdctl: string } | undefined;
}

/** A program that renders keys from a store in another process. */
export interface Renderer {
  readonly subject: Subject;
  readonly program: Command;
}

export function renderersOf({ distributions, peers }: Programs): readonly Renderer[] {
  const ours = distributions.map(({ name, confetd }) => ({ subject: name, program: confetd }));
  return peers === undefined ? ours : [...ours, { subject: 'peer', program: [peers.confd] }];
}

/** confetd and confd get the same flags. */
export function renderCommand(
  program: Command,
  mode: '--onetime' | '--watch',
  { endpoint }: Server,
  directory: string,
): Command {
  return [...program, mode, '--backend=etcdv3', `--node=http://${endpoint}`, `--confdir=${directory}`];
}

/** A small resource with two keys of its own. */
export function site(name: string): Sample {
  const template = `# ${name}\nserver {{getv "/${name}/host"}}:{{getv "/${name}/port"}};\n`;
  return { name, keys: [`/${name}/`], template, engine: 'tmpl' };
}

export async function putSites(store: Server, names: readonly string[], port: number): Promise<void> {
  const client = await LoadClient.connect(store.endpoint);
  const pairs = names.flatMap((name) => [
    [`/${name}/host`, '10.0.0.1'] as const,
    [`/${name}/port`, String(port)] as const,
  ]);
  await client.loadAll(pairs).finally(() => client.close());
}

export function verifySite(directory: string, name: string, port: number): void {
  const text = readFileSync(destination(directory, name), 'utf8');
  if (text !== `# ${name}\nserver 10.0.0.1:${port};\n`) throw new Error(`${name} contains ${text}`);
}

/** Polls only the first file that is missing, which takes little processor time from the renderer. */
export async function waitForSites(
  directory: string,
  names: readonly string[],
  renderer: Pick<ProcessGroup, 'output'>,
): Promise<void> {
  const deadline = performance.now() + FILES_TIMEOUT_MS;
  for (const name of names) {
    while (!existsSync(destination(directory, name))) {
      if (performance.now() > deadline)
        throw new Error(`${name} isn't written:\n${renderer.output.slice(-1_000)}`);
      await sleep(POLL_MS);
    }
  }
}
