import { messageOf } from '../../../src/lib/errors.ts';
import { Load } from '../../../test/e2e/services/load.ts';
import { claimPort } from '../../../test/support/ports.ts';
import { sleep } from '../../timeout.ts';
import { untilIdle } from '../process-group.ts';
import type { Program, RunningOnEtcd } from '../programs.ts';
import { Service } from '../services.ts';
import type { Upstreams } from '../upstreams.ts';
import { Client, type Ports } from './client.ts';
import { AS_TEMPLATE, type BadChange, type LatencyRow, type Scenario, withValues } from './scenario.ts';

const WORKERS_POLL_MS = 20;
const REPORT_TIMEOUT_MS = 120_000;
const REQUESTS_PER_SECOND = 50;

/** What both programs share. */
export interface Setting {
  readonly scenario: Scenario;
  readonly upstreams: Upstreams;
  readonly keys: ReadonlyMap<string, string>;
}

export interface RoundResult {
  /** From the start of each put until a client got the change. */
  readonly latenciesMs: readonly number[];
  /** From the start of the put until a client last got the old answer, if the row `showsOldAnswers`. */
  readonly lastOldMs?: number | undefined;
  readonly reloads: number;
  readonly failures: readonly string[];
}

/** A program with a store and a service of its own. */
export class Subject {
  readonly #program: 'confetd' | 'confd';
  readonly #setting: Setting;
  readonly #ports: Ports;
  readonly #service: Service;
  readonly #renderer: RunningOnEtcd;
  readonly #steps = new Map<LatencyRow, number>();

  private constructor(
    name: string,
    setting: Setting,
    ports: Ports,
    service: Service,
    renderer: RunningOnEtcd,
  ) {
    this.#program = name === 'confetd' ? 'confetd' : 'confd';
    this.#setting = setting;
    this.#ports = ports;
    this.#service = service;
    this.#renderer = renderer;
  }

  /** The service starts first, with the files that the program would render. */
  static async start(program: Program<RunningOnEtcd>, setting: Setting): Promise<Subject> {
    const { scenario, keys } = setting;
    const ports = { plain: await claimPort(), tls: await claimPort() };
    const values = withValues(keys);
    const contents = scenario.files.map((file) => [file.name, file.text(values, ports)] as const);
    const rendered = scenario.files
      .filter((file) => file.keys.length > 0)
      .map((file) => ({ name: file.name, keys: file.keys, template: file.text(AS_TEMPLATE, ports) }));
    const service = await Service.startWithFiles(scenario.kind, ports.plain, new Map(contents));
    try {
      await untilStarted(service, ports, scenario.host);
      return new Subject(program.name, setting, ports, service, await program.start(service, keys, rendered));
    } catch (error) {
      await service.remove();
      throw error;
    }
  }

  /** Makes the next changes of a row, and then waits until they have no more effect on other measurements. */
  async measure(row: LatencyRow, count = row.series?.changes ?? 1): Promise<RoundResult> {
    const first = this.#steps.get(row) ?? 0;
    this.#steps.set(row, first + count);
    const changes = await Promise.all(
      Array.from({ length: count }, async (_, at) =>
        row.change(first + at, this.#setting.upstreams, this.#program),
      ),
    );
    const client = new Client(this.#ports);
    const { process } = this.#service;
    const workers = new Set(process.children());
    const workersBefore = workers.size;
    const watch = setInterval(() => {
      for (const pid of process.children()) workers.add(pid);
    }, WORKERS_POLL_MS);
    try {
      // One client waits for the changes in their order. One for each would take the processor from a slow program.
      let previous = Promise.resolve(0);
      const firstStart = performance.now();
      const latenciesMs = await Promise.all(
        changes.map(async (change, at) => {
          if (at > 0) await sleep(at * (row.series?.everyMs ?? 0));
          const start = performance.now();
          const served = previous.then(() => change.served(client));
          previous = served;
          const [atMs] = await Promise.all([served, this.#renderer.commit(change.writes)]);
          return atMs - start;
        }),
      );
      const lastOldMs =
        row.showsOldAnswers === true ? (await client.lastOldAnswer()) - firstStart : undefined;
      await this.untilIdle();
      return { latenciesMs, lastOldMs, reloads: workers.size - workersBefore, failures: client.failures };
    } catch (error) {
      throw new Error(`${this.#program}: ${messageOf(error)}\n${this.#renderer.output.slice(-1_000)}`);
    } finally {
      clearInterval(watch);
    }
  }

  /** Throws unless the program reports the change, no request fails, and the service can start again afterwards. */
  async survive({ file, key, value }: BadChange): Promise<void> {
    const { scenario, keys } = this.#setting;
    const lastReport = (): string | undefined =>
      this.#renderer.output
        .split('\n')
        .findLast((line) => /"level":"(warn|error)"/.test(line) && line.includes(file));
    const before = lastReport();
    const load = new Load(this.#ports.plain, REQUESTS_PER_SECOND, { host: scenario.host });
    let failures: readonly string[];
    try {
      await this.#renderer.commit([[key, await value()]]);
      for (const deadline = performance.now() + REPORT_TIMEOUT_MS; lastReport() === before; await sleep(50))
        if (performance.now() > deadline) throw new Error('no error logged');
      await untilIdle([this.#renderer.pid]);
    } finally {
      ({ failures } = await load.stop());
    }
    if (failures.length > 0) throw new Error(`${failures.length} requests failed: ${failures[0]}`);
    await this.#service.restart();
    await untilStarted(this.#service, this.#ports, scenario.host);
    await this.#renderer.commit([[key, keys.get(key)]]);
    await this.untilIdle();
  }

  untilIdle(): Promise<void> {
    return untilIdle([this.#renderer.pid, this.#service.process.pid]);
  }

  async remove(): Promise<void> {
    await this.#renderer.remove();
    await this.#service.remove();
  }
}

async function untilStarted({ process, kind }: Service, ports: Ports, host: string): Promise<void> {
  while (process.children().length === 0) {
    if (!process.running) throw new Error(`${kind.name} can't start:\n${process.output.slice(-1_000)}`);
    await sleep(WORKERS_POLL_MS);
  }
  await new Client(ports).untilResponse(host, '/', () => true);
}
