import { EtcdV3Source } from '../../src/backends/etcdv3/source.ts';
import { clientApi, type FleetApi } from '../../src/fleet/api.ts';
import { FleetHooks } from '../../src/fleet/daemon/hooks.ts';
import { FleetReports } from '../../src/fleet/daemon/reports.ts';
import { FleetRequests } from '../../src/fleet/daemon/requests.ts';
import { FleetSlots } from '../../src/fleet/daemon/rollout-slots.ts';
import { type FleetDeps, FleetStore } from '../../src/fleet/daemon/store.ts';
import { ALIVE_PREFIX } from '../../src/fleet/keys.ts';
import { ProcessLeases } from '../../src/fleet/leases/process-leases.ts';
import { Session } from '../../src/fleet/queue/session.ts';
import type { Clock } from '../../src/lib/io/index.ts';
import { silentLog as log } from '../../src/lib/io/log.ts';
import { NodeClock, NodeRandom } from '../../src/lib/node/index.ts';
import type { RangeResponse } from '../../src/proto/generated/etcd_rpc.ts';
import type { RenderStatusResponse } from '../../src/proto/generated/render.ts';
import { stateName } from '../../src/proto/index.ts';
import { Renderer } from '../../src/render/daemon.ts';
import { HookSet } from '../../src/render/hooks/hook-set.ts';
import { Prng } from '../../src/store/raft/prng.ts';
import { briefOf } from '../../test/support/brief-status.ts';
import { judgedWait } from '../../test/support/judged-wait.ts';
import { hook } from '../../test/unit/render/hooks/rig.ts';
import { Rig, resource } from '../../test/unit/render/scenarios/support/rig.ts';
import { SPEC } from '../../test/unit/render/scenarios/support/simulated-service.ts';
import { sleep } from '../timeout.ts';
import { HostClient } from './host-client.ts';

const HOOK_MS = 50;
const LEASE_SECONDS = 86_400;
const clock = new NodeClock();
const random = new NodeRandom();

const LOCK_SLOWDOWN = 10;
/** The clock of a hook's lock. In real time, the other hosts of the process could delay the holder until it gives up. */
const lockClock: Clock = {
  monotonicMs: () => clock.monotonicMs() / LOCK_SLOWDOWN,
  wallMs: () => clock.wallMs(),
  schedule: (delayMs, task) => clock.schedule(delayMs * LOCK_SLOWDOWN, task),
  yield: () => clock.yield(),
};

/** Gives a part of the fleet the API and the leases of one host, instead of those of the process. */
class HostStore extends FleetStore {
  readonly #deps: FleetDeps;

  constructor(deps: FleetDeps) {
    super({ member: undefined, source: { type: 'env' }, clock, log });
    this.#deps = deps;
  }

  override get unsupportedBackend(): undefined {
    return undefined;
  }

  override open(): Promise<FleetDeps> {
    return Promise.resolve(this.#deps);
  }
}

/**
 * A host with its own connection, and the real renderer, hooks and parts of the fleet. Its disk, its service and its
 * commands are simulated. The file `app` reads the key /app, `web` reads /web and has a rollout, and a cluster hook has
 * /hook. As in the starters, the files have no `keys`, so the host follows all keys.
 */
export class SimulatedHost {
  /**
   * The requests that a host also sends while nothing changes: it renews its leases, probes its watches, and checks that
   * its keys exist. They are counted but not sent, because their number depends on the time that a change takes.
   */
  heartbeats = 0;
  hookRuns = 0;
  readonly client: HostClient;
  readonly #rig: Rig;
  readonly #renderer: Renderer;
  readonly #hooks: HookSet;
  readonly #reports: FleetReports;
  readonly #requests: FleetRequests;
  #sites: RenderStatusResponse['resources'] = [];

  constructor(index: number, endpoint: string) {
    const name = `web${index + 1}`;
    const client = new HostClient(endpoint, () => this.heartbeats++);
    this.client = client;
    const api = this.#withoutRenewals(clientApi(client));
    const leases = new ProcessLeases({ pid: 1, host: index + 1, isRunning: () => true }, new Prng(1));
    const base = { api, leases, clock, random };
    const deps = { ...base, session: new Session(base) };
    const common = { name: () => name, store: new HostStore(deps), clock, log };
    const source = new EtcdV3Source({ client, endpoints: [endpoint], clock, random });
    const changed = (): void => this.#reports.changed();
    const render = {
      status: async () => this.#status(),
      briefStatus: async () => briefOf(this.#status()),
      wait: judgedWait(() => this.#renderer),
      pause: (dest: string | undefined, forMs: number) => this.#renderer.controls.pause(dest, forMs),
      resume: (dest: string | undefined) => this.#renderer.controls.resume(dest),
      retry: async (dest: string | undefined) => this.#renderer.controls.retry(dest),
      accept: async (dest: string | undefined) => ({
        dests: [...(await this.#renderer.controls.accept(dest))],
        effect: '',
      }),
      verdict: (...args: Parameters<Renderer['forHooks']['verdict']>) =>
        this.#renderer.forHooks.verdict(...args),
      drainState: (...args: Parameters<Renderer['drainState']>) => this.#renderer.drainState(...args),
    };
    this.#rig = new Rig({ deps: { clock, random, log } });
    this.#renderer = new Renderer(
      source,
      { ...this.#rig.deps, slots: new FleetSlots(common) },
      { templates: '/c/templates', stateDirectory: '/state', intervalMs: 0, onEvent: changed },
    );
    this.#hooks = new HookSet({
      env: {},
      ...common,
      source,
      coordinator: new FleetHooks({ ...common, store: new HostStore({ ...deps, clock: lockClock }) }),
      files: this.#renderer.forHooks,
      sensitiveSubtrees: () => [],
      pauses: this.#renderer.pauses,
      send: async () => undefined,
      readFile: async () => undefined,
      stateFiles: { readText: async () => undefined, saveText: async () => undefined },
      onChange: changed,
      run: async () => {
        this.hookRuns++;
        await sleep(HOOK_MS);
        return { ok: true, exit: { type: 'exited', code: 0 }, output: '', durationMs: HOOK_MS };
      },
    });
    const store = new HostStore({ ...deps, api: this.#withoutChecks(api) });
    const report = { name, version: '0.1.0', ttlMs: 3_600_000, member: undefined };
    this.#reports = new FleetReports({ ...report, store, render, log });
    this.#requests = new FleetRequests({
      ...common,
      name: () => this.#reports.reportedAs,
      flushReport: (hasProblems) => this.#reports.flush(hasProblems),
      render,
    });
  }

  async start(): Promise<void> {
    const rollout = { name: 'web', parallel: 1, healthyForMs: 0 };
    const resources = [resource('app'), resource('web', { service: SPEC, rollout })];
    this.#rig.template('app', '$/app').template('web', '$/web');
    await this.#renderer.start();
    await this.#renderer.setConfiguration({ resources, hooks: [], problems: [] });
    await this.#hooks.setHooks([hook('hook', ['/hook'], { once: 'cluster', onUnchanged: 'run' })]);
    await this.#requests.start();
  }

  has(file: string, content: string): boolean {
    return this.#rig.out(file) === content;
  }

  /** Whether `web` has failed or is blocked, while the disk and the service have the good content. */
  hasKept(good: string): boolean {
    const state = stateName(this.#renderer.status().resources.find(({ name }) => name === 'web')?.status);
    return (
      (state === 'failed' || state === 'blocked') &&
      this.has('web', good) &&
      this.#rig.service.running?.web === good
    );
  }

  /** Whether the service was ever asked to load this content of `web`. */
  hasTried(content: string): boolean {
    return this.#rig.service.applied.some((attempt) => attempt.includes(`web=${content}`));
  }

  hasDelivered(revision: number): boolean {
    return this.#hooks.reports().every(({ deliveredRevision }) => deliveredRevision >= revision);
  }

  /** Adds the items of a `for_each` to the status that is reported, or with 0 removes them. They aren't rendered. */
  reportFiles(count: number): void {
    const { resources } = this.#renderer.status();
    this.#sites = count === 0 ? [] : sites(resources, count - resources.length);
    this.#reports.changed();
  }

  #status(): RenderStatusResponse {
    const status = this.#renderer.status();
    return { ...status, resources: [...status.resources, ...this.#sites] };
  }

  /** Leases outlast the measurement, so their renewals needn't be sent. */
  #withoutRenewals(api: FleetApi): FleetApi {
    return {
      ...api,
      leaseGrant: ({ ID }) => api.leaseGrant({ ID, TTL: LEASE_SECONDS }),
      leaseKeepAlive: async () => {
        this.heartbeats++;
        return LEASE_SECONDS;
      },
    };
  }

  /** Answers the reporter's checks that its keys still exist, which they do. */
  #withoutChecks(api: FleetApi): FleetApi {
    let alive: RangeResponse | undefined;
    return {
      ...api,
      range: async (request) => {
        if (!request.key.toString().startsWith(ALIVE_PREFIX)) return await api.range(request);
        if (alive?.kvs[0] === undefined) alive = await api.range(request);
        else this.heartbeats++;
        return alive;
      },
      txn: async (request) => {
        if (request.success.length > 0) return await api.txn(request);
        this.heartbeats++;
        return { header: undefined, succeeded: true, responses: [] };
      },
    };
  }
}

let sharedSites: RenderStatusResponse['resources'] | undefined;

/** Copies of the first file, which all hosts of the process share. */
function sites([file]: RenderStatusResponse['resources'], count: number): RenderStatusResponse['resources'] {
  if (file === undefined) throw new Error('the host has no file');
  sharedSites ??= Array.from({ length: count }, (_, index) => {
    const site = `site${String(index).padStart(4, '0')}.example.com`;
    return { ...file, name: `sites:${site}`, dest: `/etc/nginx/sites/${site}`, subtrees: [`/sites/${site}`] };
  });
  return sharedSites;
}
