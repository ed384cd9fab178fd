import type { History } from '../../../../src/backends/source.ts';
import type { RolloutAction } from '../../../../src/fleet/rollout/actions.ts';
import { rolloutState } from '../../../../src/fleet/rollout/list.ts';
import { sleep } from '../../../../src/lib/io/clock.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { CompactionRequest, RangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { deleteOp, putOp } from '../../../../src/proto/operations.ts';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import { renderOnce } from '../../../../src/render/once.ts';
import { ManualSource, Rig, resource } from '../../render/scenarios/support/rig.ts';
import { SPEC } from '../../render/scenarios/support/simulated-service.ts';
import { bytes } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';
import { control, coordinator, readRollout } from './support.ts';

export const HEALTHY_FOR_MS = 2_000;
export const WEB = { service: SPEC, rollout: { name: 'web', parallel: 1, healthyForMs: HEALTHY_FOR_MS } };
const TEMPLATES = { x: '$/x ?/more', y: '$/y' };
const RESOURCES = [resource('x', WEB), resource('y', WEB)];
/** Long enough for all hosts to have their turn. */
const ROLLOUT_MS = 25_000;

type Keys = Readonly<Record<string, string | null>>;

export interface HostOptions {
  readonly templates?: Readonly<Record<string, string>>;
  readonly resources?: readonly Resource[];
  readonly isStopped?: boolean;
  readonly syncOnly?: boolean;
  readonly isEphemeral?: boolean;
}

/**
 * Hosts with the real renderer and coordinator, on a real member in virtual time. Each has the files x and y by default,
 * and a service that rejects `bad`.
 */
export async function renderingFleet(names: readonly string[], common: HostOptions = {}) {
  const { clock, member, api, connect } = await fleetStore();
  const changes = new Map<number, Keys>();
  /** What each service was asked to load as a change, such as `a: x=1 default y=1`. */
  const tried: string[] = [];
  const warnings: string[] = [];
  const hosts = new Map<string, Host>();
  let machines = 0;

  const history: History = {
    async loadAt(_subtrees, revision) {
      const { kvs } = await api.range(
        RangeRequest.fromPartial({ key: bytes('/a'), rangeEnd: bytes('0'), revision }),
      );
      const pairs = kvs.map(({ key, value, modRevision }) => ({
        key: String(key),
        value: String(value),
        modRevision,
      }));
      return { origin: 'c1', revision, pairs };
    },
    deletedAt: () => Promise.resolve(undefined),
  };

  class Host {
    readonly connection = connect();
    readonly source = Object.assign(new ManualSource(), { history });
    readonly rig: Rig;
    /** It gets no changes of keys. */
    isLagging = false;
    readonly #process: ReturnType<typeof coordinator>;
    readonly #machine: { readonly name: string; readonly host: number; readonly pid: number };
    readonly #resources: readonly Resource[];

    /** `earlier` is the process that this one follows after a restart. */
    constructor(name: string, options: HostOptions, earlier?: Host) {
      const { templates = TEMPLATES, resources = RESOURCES, isStopped = false, syncOnly = false } = options;
      const log = { ...silentLog, warn: (_fields: object, message: string) => void warnings.push(message) };
      this.#machine = earlier
        ? { ...earlier.#machine, pid: earlier.#machine.pid + 1 }
        : { name, host: ++machines, pid: 1 };
      this.#process = coordinator(this.connection.api, clock, { ...this.#machine, log });
      this.#resources = earlier ? earlier.#resources : resources;
      const kept = earlier && { files: earlier.rig.files.reboot('all'), service: earlier.rig.service };
      this.rig = new Rig({
        source: this.source,
        slots: this.#process.slots,
        deps: { clock },
        options: { syncOnly, isEphemeral: options.isEphemeral === true },
        ...kept,
      });
      if (earlier !== undefined) return;
      for (const [file, text] of Object.entries(templates)) this.rig.template(file, text);
      const { service } = this.rig;
      if (isStopped) service.status = 'is stopped';
      service.during = async () => {
        const applied = service.applied.at(-1) ?? '';
        if (!applied.startsWith('change')) return;
        tried.push(applied.replace('change', `${name}:`));
        if (service.status !== 'is stopped') await sleep(clock, HEALTHY_FOR_MS);
      };
    }

    async start(): Promise<void> {
      this.catchUp();
      await this.rig.start(...this.#resources);
    }

    /** A one-shot run, with the state directory that the daemon then gets. */
    runOnce(strict = false) {
      this.catchUp();
      const { signal } = new AbortController();
      const settings = { templates: '/c/templates', stateDirectory: '/state', options: { strict }, signal };
      return clock.until(renderOnce(this.#resources, this.source, this.rig.deps, settings));
    }

    async stop(): Promise<void> {
      this.isLagging = true;
      await this.rig.renderer.shutdown();
      await this.#process.slots.close();
      await this.#process.session.close();
    }

    /** Delivers the changes that it lacks, up to a revision. */
    catchUp(to = Number.POSITIVE_INFINITY): void {
      for (const [revision, keys] of changes) {
        if (revision <= this.source.revision || revision > to) continue;
        this.source.revision = revision - 1;
        this.source.put(keys);
      }
    }

    deploy(templates: Readonly<Record<string, string>>, resources = this.#resources): Promise<void> {
      for (const [file, text] of Object.entries(templates)) this.rig.template(file, text);
      return clock.until(this.rig.configure(...resources));
    }
  }

  const fleet = {
    clock,
    api,
    tried,
    warnings,
    host(name: string): Host {
      const host = hosts.get(name);
      if (host === undefined) throw new Error(`no host ${name}`);
      return host;
    },
    /** A host whose daemon hasn't started. */
    unstarted: (name: string, options: HostOptions = {}) => new Host(name, { ...common, ...options }),
    async add(name: string, options: HostOptions = {}, earlier?: Host): Promise<Rig> {
      const host = new Host(name, { ...common, ...options }, earlier);
      hosts.set(name, host);
      await clock.until(host.start());
      return host.rig;
    },
    async restart(
      name: string,
      meanwhile?: () => Promise<unknown>,
      options: HostOptions = {},
    ): Promise<void> {
      await clock.until(fleet.host(name).stop());
      await meanwhile?.();
      await fleet.add(name, options, fleet.host(name));
    },
    /** Writes keys in one revision, where null deletes, and returns it. */
    async put(keys: Keys): Promise<number> {
      const success = Object.entries(keys).map(([key, value]) =>
        value === null ? deleteOp({ key: bytes(key) }) : putOp({ key: bytes(key), value: bytes(value) }),
      );
      const revision =
        (await clock.until(api.txn({ compare: [], success, failure: [] }))).header?.revision ?? 0;
      changes.set(revision, keys);
      for (const host of hosts.values()) if (!host.isLagging) host.catchUp();
      return revision;
    },
    /** Changes keys, and lets the rollout end. */
    async change(keys: Keys): Promise<number> {
      const revision = await fleet.put(keys);
      await fleet.finish();
      return revision;
    },
    async deploy(templates: Readonly<Record<string, string>>, only = [...hosts.keys()]): Promise<void> {
      for (const name of only) await fleet.host(name).deploy(templates);
    },
    finish: () => clock.advance(ROLLOUT_MS),
    control: (action: RolloutAction) => clock.until(control(api, action)),
    async compact(): Promise<void> {
      const { revision } = (await clock.until(readRollout(api))).header;
      await clock.until(member.compact(CompactionRequest.fromPartial({ revision })));
    },
    async state() {
      const { rollout } = await clock.until(readRollout(api));
      return rollout && rolloutState(rollout.record);
    },
    /** The first word of a file on each host, and its state there. */
    files: (file = 'x') => [...hosts.values()].map(({ rig }) => rig.out(file)?.split(' ')[0]),
    states: (file = 'x') => [...hosts.values()].map(({ rig }) => rig.status(file).state),
    /** The hosts that have tried a change with this text, in order. */
    triedBy: (text: string) => tried.filter((line) => line.includes(text)).map((line) => line.split(':')[0]),
  };
  await fleet.put({ '/x': '1', '/y': '1', '/sites/one': '1', '/sites/two': '1' });
  for (const name of names) await fleet.add(name);
  tried.length = 0;
  return fleet;
}
