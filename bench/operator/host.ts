import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { exportedProblems } from '../../test/support/metrics.ts';
import { claimPort } from '../../test/support/ports.ts';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import { ProcessGroup, untilIdle } from '../reloads/process-group.ts';
import { fill } from '../reloads/programs.ts';
import type { ServiceKind } from '../reloads/services.ts';
import { sleep, until } from '../timeout.ts';
import { Applications } from './clients.ts';
import { type Feedback, isLastingHarm, notice, type Outcome, withMove } from './outcome.ts';
import {
  Daemon,
  oneShots,
  type Renderer,
  type Resource,
  startDaemon,
  type Tool,
  writeResource,
} from './tools.ts';

const POLL_MS = 1_000;

/**
 * Something that an operator does. The web servers are 127.0.1.1 and 127.0.1.2, and the API's server is 127.0.2.1.
 * 127.0.1.3 and 127.0.2.2 are their spares. All listen on $PORT, and nothing listens on $WRONG_PORT. The load balancer
 * listens on $LISTEN, and all files are in $DIR.
 */
export type Step = (host: Host) => void | Promise<void>;

/** Looks at what clients get, or at a file, and returns what is wrong. */
export type Check = (host: Host) => string | undefined | Promise<string | undefined>;

/** A correct state of a host. */
export interface Setup {
  /** The load balancer. */
  readonly service?: ServiceKind;
  /** The files that exist before anything is rendered. */
  readonly files: Readonly<Record<string, string>>;
  /** The keys in a daemon's store, or the name of the file from which one-shots read them. */
  readonly keys: Readonly<Record<string, string>> | string;
  readonly resources: readonly Resource[];
  /** The most severe harm comes first. */
  readonly checks: readonly Check[];
}

export interface Trial {
  readonly name: string;
  /** A control must pass silently, and isn't counted. */
  readonly isControl?: boolean;
  readonly setup: Setup;
  /** Steps that complete the setup. None may fail. */
  readonly prepare?: readonly Step[];
  readonly steps: readonly Step[];
  /** What is right after the steps, if it differs from the setup's. */
  readonly checks?: readonly Check[];
  /** The reason of a true problem that the steps leave behind. */
  readonly leaves?: string;
}

export interface TrialOptions {
  readonly tool: Tool;
  /** How long harm may last before it counts as lasting. */
  readonly patienceMs: number;
  /** Is called when the trial begins a long wait, during which others can use the processor. */
  readonly onWait: () => void;
}

/** The directory, the load balancer, the servers and the renderer of one trial. */
export class Host {
  readonly tool: Tool;
  readonly directory: string;
  /** The load balancer's port. */
  readonly port: number;
  readonly applications: Applications;
  readonly setup: Setup;
  readonly onWait: () => void;
  /** What the operator has seen since the last outcome. */
  readonly feedback: Feedback[] = [];
  readonly #wrongPort: number;
  #service: ProcessGroup | undefined;
  #renderer: Renderer | undefined;
  #harmBetweenSteps: string | undefined;

  constructor(
    setup: Setup,
    { tool, onWait }: TrialOptions,
    directory: string,
    applications: Applications,
    [port, wrongPort]: readonly [number, number],
  ) {
    this.setup = setup;
    this.tool = tool;
    this.onWait = onWait;
    this.directory = directory;
    this.applications = applications;
    this.port = port;
    this.#wrongPort = wrongPort;
  }

  get renderer(): Renderer {
    if (this.#renderer === undefined) throw new Error("the host hasn't been started");
    return this.#renderer;
  }

  get daemon(): Daemon {
    if (!(this.renderer instanceof Daemon)) throw new Error('this step needs a daemon');
    return this.renderer;
  }

  /** Replaces the variables that {@link Step} lists. */
  readonly expand = (text: string): string =>
    text
      .replaceAll('$PORT', `${this.applications.port}`)
      .replaceAll('$WRONG_PORT', `${this.#wrongPort}`)
      .replaceAll('$LISTEN', `127.0.0.1:${this.port}`)
      .replaceAll('$DIR', this.directory);

  async start(): Promise<void> {
    const { tool, directory } = this;
    const { files, keys, resources } = this.setup;
    for (const name of ['conf.d', 'templates']) mkdirSync(join(directory, name));
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(directory, name)), { recursive: true });
      writeFileSync(join(directory, name), this.expand(text));
    }
    await this.restartService();
    const place = { directory, servicePid: () => this.#service?.pid };
    if (typeof keys === 'string') {
      this.#renderer = oneShots(tool, place, keys);
    } else {
      const expanded = new Map(Object.entries(keys).map(([key, value]) => [key, this.expand(value)]));
      this.#renderer = await startDaemon(tool, place, expanded);
      await fill(this.daemon.store.endpoint, expanded);
    }
    for (const resource of resources) writeResource(tool, directory, resource, this.expand);
    if (resources.length > 0) this.feedback.push(await this.renderer.load());
  }

  /** Starts the load balancer, if there is one, with the files on disk. */
  async restartService(): Promise<void> {
    const kind = this.setup.service;
    if (kind === undefined) return;
    await this.#service?.stop();
    const service = new ProcessGroup(kind.program, kind.args, this.directory);
    this.#service = service;
    await until(`the start of ${kind.name}`, () => service.children().length > 0 || !service.running);
    await this.untilServiceIsIdle();
  }

  untilServiceIsIdle(): Promise<void> {
    return untilIdle([this.#service?.pid]);
  }

  /** Checks the setup in the middle of the steps. */
  async observe(): Promise<void> {
    this.#harmBetweenSteps ??= await this.#findHarm(this.setup.checks);
  }

  /** The outcome of the steps since the last one. Harm may end by itself within `patienceMs`. */
  async outcome(checks: readonly Check[], patienceMs = 0): Promise<Outcome> {
    const feedback = this.feedback.splice(0);
    const deadline = performance.now() + patienceMs;
    let harm = await this.#findHarm(checks);
    const first = this.#harmBetweenSteps ?? harm;
    this.#harmBetweenSteps = undefined;
    while (harm !== undefined && performance.now() < deadline) {
      this.onWait();
      await sleep(POLL_MS);
      harm = await this.#findHarm(checks);
    }
    const problems = await this.#problems();
    return harm === undefined && first !== undefined
      ? { harm: `${first} for a while`, isTemporary: true, feedback, problems }
      : { harm, feedback, problems };
  }

  async remove(): Promise<void> {
    await this.#renderer?.remove();
    await this.#service?.stop();
    this.applications.stopAll();
    await removeDirectory(this.directory);
  }

  async #problems(): Promise<readonly string[]> {
    const hasMetrics = this.tool === 'confetd' && this.renderer instanceof Daemon;
    return hasMetrics ? await exportedProblems(this.daemon.store.endpoint) : [];
  }

  async #findHarm(checks: readonly Check[]): Promise<string | undefined> {
    for (const check of checks) {
      const harm = await check(this);
      if (harm !== undefined) return harm;
    }
    return undefined;
  }
}

/**
 * Sets up a host, sees that it works, takes the steps and checks it again. If it has a load balancer, all servers then
 * move, which harms the clients if the file has stopped following the keys.
 */
export async function runTrial(trial: Trial, options: TrialOptions): Promise<Outcome> {
  const { setup, prepare = [], steps, checks = setup.checks } = trial;
  // Between two one-shots, nothing runs that could end harm.
  const patienceMs = typeof setup.keys === 'string' ? 0 : options.patienceMs;
  const applications = await Applications.start(await claimPort());
  const ports = [await claimPort(), await claimPort()] as const;
  const host = new Host(setup, options, await makeDirectory('host'), applications, ports);
  try {
    await host.start();
    const started = await host.outcome([]);
    for (const step of prepare) await step(host);
    const prepared = await host.outcome(setup.checks);
    if (notice(started) !== undefined || notice(prepared) === 'error' || prepared.harm !== undefined)
      throw new Error(`the setup doesn't work: ${JSON.stringify({ started, prepared })}`);

    for (const step of steps) await step(host);
    const outcome = await host.outcome(checks, patienceMs);
    if (setup.service === undefined) return outcome;
    await applications.move(async (readdress) => {
      host.feedback.push(await host.renderer.rewrite(readdress));
    });
    return withMove(outcome, await host.outcome(checks, isLastingHarm(outcome) ? 0 : patienceMs));
  } finally {
    await host.remove();
  }
}
