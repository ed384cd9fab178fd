import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fill } from '../reloads/programs.ts';
import { sleep, until } from '../timeout.ts';
import type { Host, Step } from './host.ts';
import { type Feedback, runCommand } from './outcome.ts';
import { type Resource, resourcePaths, writeResource } from './tools.ts';

/** Longer than the minute after which a daemon of confetd scans its files again. */
export const SCAN_MS = 70_000;

/** Replaces the first match in a file, or all matches of a global expression. */
export type Replacement = readonly [from: string | RegExp, to: string];

/** A step whose result the operator sees. */
function seen(run: (host: Host) => Promise<Feedback>): Step {
  return async (host) => void host.feedback.push(await run(host));
}

/** For commands that don't involve the renderer: if one fails, the trial itself is broken. */
async function outputOf(command: Promise<Feedback>): Promise<string> {
  const { failed, output } = await command;
  if (failed) throw new Error(output);
  return output;
}

/** The operator doesn't see the result of this step. */
export function bySomebodyElse(step: Step): Step {
  return async (host) => {
    const { length } = host.feedback;
    await step(host);
    host.feedback.splice(length);
  };
}

/** Applies the edits of templates and resources. */
export const LOAD = seen(({ renderer }) => renderer.load());

export const OBSERVE: Step = (host) => host.observe();

export const WAIT_A_MINUTE: Step = ({ onWait }) => {
  onWait();
  return sleep(SCAN_MS);
};

/** Arguments of confetctl or etcdctl, as they are typed in a shell. */
export function ctl(args: string): Step {
  return seen(({ daemon, expand }) => daemon.change(expand(args), '--wait'));
}

export function drain(key: string): Step {
  return seen(({ daemon }) => daemon.change(`del ${key}`, '--drain'));
}

export function withoutWait(args: string): Step {
  return async ({ daemon, expand }) => {
    await outputOf(daemon.run(expand(args)));
    await daemon.settle();
  };
}

/** Stores a key with a lease of its own, which nobody renews. */
export function leased(seconds: number, keyAndValue: string): Step {
  return async (host) => {
    const [, lease] = /lease (\w+)/.exec(await outputOf(host.daemon.run(`lease grant ${seconds}`))) ?? [];
    await ctl(`put --lease=${lease} ${keyAndValue}`)(host);
  };
}

/** Waits until these keys have expired, and the renderer has dealt with that. */
export function expire(...keys: string[]): Step {
  return async ({ daemon, onWait }) => {
    onWait();
    await until(`the expiry of ${keys.join(' and ')}`, async () => {
      await sleep(200);
      const stored = await daemon.read();
      return !keys.some((key) => stored.has(key));
    });
    await daemon.settle();
  };
}

export function stopServer(address: string): Step {
  return ({ applications }) => applications.stop(address);
}

export function shell(command: string): Step {
  return async ({ directory }) => {
    await outputOf(runCommand(['sh', '-c', `cd "$0" && ${command}`, directory]));
  };
}

export const RELOAD_SERVICE: Step = async (host) => {
  await shell(host.setup.service?.uncheckedReload ?? 'false')(host);
  await host.untilServiceIsIdle();
};

export const RESTART_SERVICE: Step = (host) => host.restartService();

/** Writes a resource and its template, in place of those with the same name. */
export function add(resource: Resource): Step {
  return ({ tool, directory, expand }) => writeResource(tool, directory, resource, expand);
}

export function remove({ name }: Resource): Step {
  return ({ tool, directory }) => {
    const { resource, template } = resourcePaths(tool, directory, name);
    rmSync(resource);
    rmSync(template, { force: true });
  };
}

/** confd can't pause a file, so it is restarted without the resource. */
export function pause(resource: Resource): Step {
  return seen(async (host) => {
    if (host.tool === 'confetd') return host.daemon.run(`pause ${host.expand(resource.dest)}`);
    await remove(resource)(host);
    return host.daemon.load();
  });
}

export function edit(
  name: string,
  part: 'template' | 'resource',
  confetd: Replacement,
  confd = confetd,
): Step {
  return (host) =>
    replaceIn(host, resourcePaths(host.tool, host.directory, name)[part], { confetd, confd }[host.tool]);
}

export function editFile(name: string, replacement: Replacement): Step {
  return (host) => replaceIn(host, join(host.directory, name), replacement);
}

function replaceIn({ expand }: Host, path: string, [from, to]: Replacement): void {
  const before = readFileSync(path, 'utf8');
  const pattern = typeof from === 'string' ? expand(from) : from;
  const after = before.replace(pattern, expand(to));
  if (after === before) throw new Error(`${path} doesn't contain ${String(from)}`);
  writeFileSync(path, after);
}

/** Restarts the renderer and its store. */
function restart(whileStopped?: Step, whenStarted?: Step): Step {
  return async (host) => {
    await host.daemon.stop();
    await whileStopped?.(host);
    await host.daemon.store.run();
    await whenStarted?.(host);
    await LOAD(host);
  };
}

/** The renderer's own state stays. */
const DELETE_DATA: Step = ({ daemon }) =>
  rmSync(join(daemon.store.dataDirectory, 'member'), { recursive: true });

export const RESTART = restart();

export const WIPE_STORE = restart(DELETE_DATA, ({ daemon }) => fill(daemon.store.endpoint, daemon.keys));

export const SAVE_SNAPSHOT = withoutWait('snapshot save $DIR/snapshot.db');

export const RESTORE_STORE = restart(async (host) => {
  await DELETE_DATA(host);
  const { restorer, store } = host.daemon;
  const flags = [
    `--data-dir=${store.dataDirectory}`,
    '--name=bench',
    `--initial-cluster=bench=${store.peerUrl}`,
    `--initial-advertise-peer-urls=${store.peerUrl}`,
  ];
  await outputOf(runCommand([...restorer, 'snapshot', 'restore', host.expand('$DIR/snapshot.db'), ...flags]));
});
