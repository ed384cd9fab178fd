import { makeDirectory, removeDirectory } from '../cleanup.ts';
import type { Confd } from '../confd.ts';
import type { Command, Distribution } from '../distributions.ts';
import { ProcessGroup } from '../reloads/process-group.ts';
import { writeConfdir } from '../scenarios/render/confdir.ts';
import { Server } from '../servers.ts';
import { sleep } from '../timeout.ts';
import type { Metric, Samples, Subject } from './samples.ts';
import { type Programs, putSites, renderCommand, site, verifySite, waitForSites } from './setup.ts';
import { perSecond, readUsage, type Usage } from './usage.ts';

/** V8 collects the garbage of a program's start up to about 100 s later. That isn't a cost of being idle. */
export const IDLE_AFTER_MS = 130_000;

const SITE = 'web';
const PORT = 80;
const MiB = 2 ** 20;

/** Processes whose usage is added up. */
interface Host {
  readonly subject: Subject;
  readonly role: 'member' | 'render-only';
  readonly pids: readonly (number | undefined)[];
}

type WatchCommand = (store: Server, directory: string) => Command;

function watching(program: Command): WatchCommand {
  return (store, directory) => renderCommand(program, '--watch', store, directory);
}

/** Programs that have rendered one file and then have nothing to do. Those of all rounds run at the same time. */
export class IdleHosts {
  readonly #hosts: Host[] = [];
  readonly #cleanups: (() => Promise<void>)[] = [];
  #lastStartMs = 0;

  /** Starts the programs of one round. */
  async add({ distributions, peers }: Programs): Promise<void> {
    for (const distribution of distributions) {
      await this.#addMember(distribution);
      // A store of its own, because its requests must not count for the member.
      const store = this.#own(await Server.start('confetd', undefined, distribution.confetd));
      const renderOnly = await this.#render(watching(distribution.confetd), store);
      const empty = this.#run([distribution.node, '-e', 'setTimeout(() => {}, 2 ** 30)'], store.directory);
      this.#hosts.push(
        { subject: distribution.name, role: 'render-only', pids: [renderOnly.pid] },
        { subject: `Node.js of the ${distribution.name}`, role: 'render-only', pids: [empty.pid] },
      );
    }
    if (peers !== undefined) {
      const etcd = this.#own(await Server.start('etcd'));
      const confd = await this.#render(watching([peers.confd]), etcd);
      this.#hosts.push(
        { subject: 'peer', role: 'member', pids: [etcd.pid, confd.pid] },
        { subject: 'peer', role: 'render-only', pids: [confd.pid] },
      );
    }
    this.#lastStartMs = performance.now();
  }

  /** Starts only a confetd and a confd that render, with one etcd. */
  async addRenderers({ name, confetd }: Distribution, confd: Confd): Promise<void> {
    const etcd = this.#own(await Server.start('etcd'));
    const ours = await this.#render(watching(confetd), etcd);
    const theirs = await this.#render(({ endpoint }, directory) => confd.watch(endpoint, directory), etcd);
    this.#hosts.push(
      { subject: name, role: 'render-only', pids: [ours.pid] },
      { subject: 'peer', role: 'render-only', pids: [theirs.pid] },
    );
    this.#lastStartMs = performance.now();
  }

  /** Measures for `windowMs`, once all programs have run for `afterMs`. */
  async measure(samples: Samples, afterMs: number, windowMs: number): Promise<void> {
    await sleep(Math.max(0, this.#lastStartMs + afterMs - performance.now()));
    const readings = this.#hosts.map((host) => ({ ...host, before: readUsage(host.pids) }));
    await sleep(windowMs);
    for (const { subject, role, pids, before } of readings)
      for (const [metric, value] of figures(role, before, readUsage(pids)))
        samples.add(metric, subject, value);
  }

  async remove(): Promise<void> {
    for (const cleanup of this.#cleanups.splice(0).reverse()) await cleanup();
  }

  async #addMember({ name, confetd }: Distribution): Promise<void> {
    const directory = await this.#confdir();
    const member = this.#own(await Server.start('confetd', [`--confdir=${directory}`], confetd));
    await putSites(member, [SITE], PORT);
    await waitForSites(directory, [SITE], member);
    verifySite(directory, SITE, PORT);
    this.#hosts.push({ subject: name, role: 'member', pids: [member.pid] });
  }

  async #render(command: WatchCommand, store: Server): Promise<ProcessGroup> {
    const directory = await this.#confdir();
    await putSites(store, [SITE], PORT);
    const running = this.#run(command(store, directory), directory);
    await waitForSites(directory, [SITE], running);
    verifySite(directory, SITE, PORT);
    return running;
  }

  async #confdir(): Promise<string> {
    const directory = await makeDirectory('idle');
    this.#cleanups.push(() => removeDirectory(directory));
    await writeConfdir(directory, [site(SITE)]);
    return directory;
  }

  #run([command, ...args]: Command, directory: string): ProcessGroup {
    const running = new ProcessGroup(command, args, directory);
    this.#cleanups.push(() => running.stop());
    return running;
  }

  #own(server: Server): Server {
    this.#cleanups.push(() => server.remove());
    return server;
  }
}

function figures(role: Host['role'], before: Usage, after: Usage): readonly (readonly [Metric, number])[] {
  if (role === 'render-only')
    return [
      ['renderOnlyMemory', after.residentBytes / MiB],
      ['renderOnlyPrivateMemory', after.privateBytes / MiB],
    ];
  return [
    ['idleCpu', perSecond(before, after, 'cpuNs') / 1e6],
    ['idleWakeUps', perSecond(before, after, 'wakeUps')],
    ['idleMemory', after.residentBytes / MiB],
    ['idlePrivateMemory', after.privateBytes / MiB],
    ['idleThreads', after.threads.size],
  ];
}
