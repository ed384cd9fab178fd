import type { Resource } from '../../../../../src/render/confdir/types.js';
import { Prng } from '../../../../../src/store/raft/prng.js';
import { MemoryFiles } from './memory-files.js';
import { ManualSource, Rig, resource } from './rig.js';
import { SimulatedService, SPEC } from './simulated-service.js';

const NAMES = ['a', 'b', 'c', 'd', 'e'] as const;
const COMMANDS = ['reload1', 'reload2', 'reload3', 'verify', 'check'] as const;
const SERVICE = 'the service';

export interface Step {
  /** What was done. */
  readonly action: string;
  /** The commands that ran because of it, with their files. */
  readonly ran: readonly string[];
  /** Each file afterwards: state, what is pending, content, counters. */
  readonly files: readonly string[];
}

export interface History {
  readonly steps: readonly Step[];
  /** Once nothing failed any more and time had passed. */
  readonly end: {
    readonly wanted: Readonly<Record<string, string | undefined>>;
    readonly written: Readonly<Record<string, string | undefined>>;
    /** What each file said when it was last reloaded successfully. */
    readonly reloaded: Readonly<Record<string, string | undefined>>;
    readonly states: readonly string[];
  };
  /** Two runs of one reload command at the same time. */
  readonly overlaps: readonly string[];
}

/**
 * Drives a renderer through random changes, waits, pauses, failing commands, hand-edited files, other versions of conf.d
 * and restarts. The same seed gives the same history. `busy`: commands take several turns of the event loop, and keys and
 * conf.d change while they run. `service`: `a` to `d` belong to a service, which refuses some of the changes.
 */
export async function runHistory(
  seed: number,
  { steps, busy, service = false }: { steps: number; busy: boolean; service?: boolean },
): Promise<History> {
  const history = new RandomHistory(seed, busy, service);
  return history.run(steps);
}

class RandomHistory {
  readonly #prng: Prng;
  readonly #busy: boolean;
  readonly #service: SimulatedService | undefined;
  readonly #source = new ManualSource();
  #files = new MemoryFiles(['/c/templates', '/out', '/state']);
  #rig: Rig;
  readonly #failing = new Set<string>();
  readonly #running = new Set<string>();
  readonly #overlaps: string[] = [];
  readonly #reloaded: Record<string, string | undefined> = {};
  #ran: string[] = [];
  #changes = 0;
  #waits: boolean;
  /** `a` is reloaded by another command, so that it changes its group. */
  #moved = false;

  constructor(seed: number, busy: boolean, hasService: boolean) {
    this.#prng = new Prng(seed);
    this.#busy = busy;
    if (hasService) this.#service = this.#newService();
    this.#waits = this.#pick(2) === 0;
    for (const name of NAMES) {
      this.#files.put(`/c/templates/${name}.hbs`, `$/${name} */${name}/*`);
      this.#source.keys.set(`/${name}`, '0');
    }
    this.#source.revision = 1;
    this.#rig = this.#newRig();
  }

  async run(count: number): Promise<History> {
    await this.#ended(this.#rig.start(...this.#resources()));
    const steps: Step[] = [];
    for (let step = 0; step < count; step++) {
      const action = await this.#act(step);
      await this.#ended(this.#rig.renderer.idle());
      steps.push({ action, ran: this.#ran, files: this.#describe() });
      this.#ran = [];
    }
    return { steps, end: await this.#end(), overlaps: this.#overlaps };
  }

  #pick(count: number): number {
    return this.#prng.uint32() % count;
  }

  #one<T>(list: readonly T[]): T {
    return list[this.#pick(list.length)] as T;
  }

  #newRig(): Rig {
    const service = this.#service;
    const rig = new Rig({
      files: this.#files,
      source: this.#source,
      intervalMs: 30_000,
      ...(service === undefined ? {} : { service }),
    });
    rig.onRun = async (command, { env }) => {
      const dests = (env?.CONFETD_DEST ?? '').split('\n');
      const [name = ''] = command.split(' ');
      if (this.#running.has(name)) this.#overlaps.push(command);
      this.#running.add(name);
      if (this.#busy) await this.#disturb();
      this.#running.delete(name);
      this.#ran.push(`${command} ${dests.join(' ')}`);
      if (this.#failing.has(name)) return 1;
      if (name.startsWith('reload')) for (const dest of dests) this.#reloaded[dest] = this.#files.text(dest);
      return 0;
    };
    return rig;
  }

  #newService(): SimulatedService {
    const service = new SimulatedService();
    service.endsWhenBad = true;
    service.refuses = (contents) =>
      this.#failing.has(SERVICE) || Object.values(contents).some((content) => content.startsWith('7'));
    service.during = () => (this.#busy ? this.#disturb() : undefined);
    service.onTaken = (dests) => {
      for (const dest of dests) this.#reloaded[dest] = service.running?.[dest.slice('/out/'.length)];
    };
    return service;
  }

  /** Something happens while a command runs. */
  async #disturb(): Promise<void> {
    if (this.#changes < 3 && this.#pick(2) === 0) {
      this.#changes++;
      const key = this.#one(NAMES);
      if (this.#pick(3) === 0) {
        this.#moved = !this.#moved;
        void this.#rig.configure(...this.#resources());
      }
      this.#source.put({ [`/${key}`]: `busy ${this.#prng.uint32() % 1000}` });
    }
    for (let turns = this.#pick(4); turns >= 0; turns--) await this.#rig.clock.yield();
  }

  #resources(): readonly Resource[] {
    const waits = this.#waits;
    if (this.#service !== undefined) return this.#ofService(waits);
    return [
      resource('a', { reloadCmd: this.#moved ? 'reload3 e' : 'reload1 x' }),
      resource('b', { reloadCmd: 'reload1 x', ...(waits ? { wait: { minMs: 100, maxMs: 400 } } : {}) }),
      resource('c', {
        groupName: 'g',
        reloadCmd: 'reload2 y',
        verifyCmd: 'verify z',
        ...(waits ? { wait: { minMs: 200, maxMs: 300, together: true } } : {}),
      }),
      resource('d', { groupName: 'g', reloadCmd: 'reload2 y', checkCmd: 'check d' }),
      resource('e', {
        minReloadIntervalMs: 5000,
        reloadCmd: 'reload3 e',
        onDrift: waits ? 'report' : 'repair',
        rollbackOnReloadFailure: !waits,
      }),
    ];
  }

  #ofService(waits: boolean): readonly Resource[] {
    const own = { service: SPEC, minReloadIntervalMs: waits ? 1_000 : 0 };
    return [
      resource('a', this.#moved ? { reloadCmd: 'reload3 e' } : own),
      resource('b', { ...own, ...(waits ? { wait: { minMs: 100, maxMs: 400 } } : {}) }),
      resource('c', { ...own, verifyCmd: 'verify z' }),
      resource('d', { ...own, checkCmd: 'check d', ...(waits ? { groupName: 'g' } : {}) }),
      resource('e', { reloadCmd: 'reload3 e' }),
    ];
  }

  async #act(step: number): Promise<string> {
    const name = this.#one(NAMES);
    const rig = this.#rig;
    this.#changes = 0;
    switch (this.#pick(12)) {
      case 0:
      case 1:
      case 2:
        this.#source.put({ [`/${name}`]: `${step}` });
        return `put ${name}`;
      case 3:
        this.#source.put({ [`/${name}`]: `${step}`, '/a': `${step}` });
        this.#source.put({ [`/${name}`]: `${step}+` });
        return `put ${name} twice`;
      case 4:
        this.#source.put({ [`/${name}`]: null });
        return `delete ${name}`;
      case 5:
      case 6: {
        const ms = this.#one([50, 150, 500, 2000, 20_000, 70_000]);
        rig.clock.advance(ms);
        return `advance ${ms} ms`;
      }
      case 7: {
        const command = this.#one(this.#service === undefined ? COMMANDS : [...COMMANDS, SERVICE]);
        if (!this.#failing.delete(command)) this.#failing.add(command);
        return `toggle ${command}`;
      }
      case 8:
        this.#files.put(`/out/${name}`, 'by hand');
        await this.#ended(rig.renderer.resync());
        return `edit ${name}`;
      case 9:
        await rig.renderer.controls.pause(`/out/${name}`, 3000);
        return `pause ${name}`;
      case 10:
        await this.#resumeAll();
        return 'resume';
      default:
        if (this.#pick(3) > 0) {
          this.#waits = !this.#waits;
          await this.#ended(rig.configure(...this.#resources()));
          return 'change conf.d';
        }
        await this.#ended(rig.renderer.shutdown(0));
        this.#files = this.#files.reboot('all');
        this.#rig = this.#newRig();
        await this.#ended(this.#rig.start(...this.#resources()));
        this.#source.confirm();
        return 'restart';
    }
  }

  /** A pass may itself wait for a while: time goes on until it has ended. */
  async #ended(work: Promise<unknown>): Promise<void> {
    let hasEnded = false;
    const end = work.finally(() => {
      hasEnded = true;
    });
    for (let turns = 1; !hasEnded; turns++) {
      await this.#rig.clock.yield();
      if (turns % 500 === 0) this.#rig.clock.advance(1_000);
    }
    await end;
  }

  #resumeAll(): Promise<void> {
    // Fails where nothing is paused.
    return this.#rig.renderer.controls.resume(undefined).catch(() => undefined);
  }

  #describe(): readonly string[] {
    return this.#rig.statuses().map((file) => {
      const { name, state, dest, swaps, reloads, failedReloads, drifts } = file;
      // Delays are partly random.
      const pending = file.pending.replace(/in \d+s/, 'later');
      const counters = [swaps, reloads, failedReloads, drifts].join('/');
      return `${name}: ${state}, ${pending}, ${this.#files.text(dest)}, ${counters}`;
    });
  }

  async #end(): Promise<History['end']> {
    this.#failing.clear();
    // Hand-edited files are replaced again.
    this.#waits = false;
    await this.#ended(this.#rig.configure(...this.#resources()));
    // Contents that the service has rejected aren't tried again by themselves.
    for (const name of NAMES)
      if (!this.#source.keys.has(`/${name}`) || this.#service !== undefined)
        this.#source.put({ [`/${name}`]: 'back' });
    await this.#resumeAll();
    for (let times = 0; times < 8; times++) {
      this.#rig.clock.advance(40_000);
      await this.#ended(this.#rig.renderer.idle());
    }
    const of = (value: (name: string) => string | undefined): Record<string, string | undefined> =>
      Object.fromEntries(NAMES.map((name) => [name, value(name)]));
    const end = {
      wanted: of((name) => `${this.#source.keys.get(`/${name}`)} `),
      written: of((name) => this.#files.text(`/out/${name}`)),
      reloaded: of((name) => this.#reloaded[`/out/${name}`]),
      states: this.#rig.statuses().map(({ state, pending }) => `${state}${pending}`),
    };
    await this.#ended(this.#rig.renderer.shutdown(0));
    return end;
  }
}
