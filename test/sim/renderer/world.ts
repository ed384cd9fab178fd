import { dirname } from 'node:path';
import { assert } from '../../../src/lib/assert.ts';
import { SimulatedHost } from '../../unit/services/simulated-host.ts';
import { Violations } from '../check/violations.ts';
import { VirtualClock } from '../clock.ts';
import { Trace, type TraceOptions } from '../trace.ts';
import { Causes } from './check/causes.ts';
import type { Exemption, Exemptions } from './check/exemptions.ts';
import { FileCheck } from './check/file-check.ts';
import { INVARIANTS, type Invariant } from './check/invariants.ts';
import { PredictionCheck } from './check/prediction-check.ts';
import { ProblemCheck } from './check/problem-check.ts';
import { RateCheck } from './check/rate-check.ts';
import { RejectionCheck } from './check/rejection-check.ts';
import { ReloadCheck } from './check/reload-check.ts';
import { ServiceCheck } from './check/service-check.ts';
import { StatusCheck } from './check/status-check.ts';
import { WaitCheck } from './check/wait-check.ts';
import { type Confd, destinationsOf, randomConfd, TEMPLATES, templateOf, toToml } from './confd.ts';
import { BROKEN_TEMPLATE, BUSY_PORT, SHARED_KEY } from './content.ts';
import { Dice } from './dice.ts';
import { Disk, type Writer } from './disk.ts';
import { DiskFaults } from './files.ts';
import { Hooks } from './hooks/hooks.ts';
import { type DepsWrapper, Host } from './host.ts';
import { Keys } from './keys.ts';
import { ManagedFile } from './managed-file.ts';
import { OtherAdmin } from './other-admin.ts';
import { Program } from './program.ts';
import { SimulatedService } from './service.ts';

export const RENDERER_PROFILE = 'renderer';
/** The same, with hooks. They share the disk and the crashes with the files, so a seed has another schedule. */
export const HOOKS_PROFILE = 'hooks';

export interface WorldOptions extends TraceOptions {
  readonly profile?: string | undefined;
  readonly wrapDeps?: DepsWrapper | undefined;
}

/** Everything that belongs to one run: a host with confetd, its disk and its programs, and the keys. */
export class World {
  readonly profile: string;
  readonly clock = new VirtualClock();
  readonly trace: Trace;
  readonly violations: Violations;
  readonly totals: Record<string, number> = {};
  readonly faults: Record<string, number> = {};
  /** How often each invariant has been checked. */
  readonly checked = Object.fromEntries(INVARIANTS.map((name) => [name, 0])) as Partial<
    Record<Invariant, number>
  >;
  /** How often each exemption has excused a violation. */
  readonly exemptions: Partial<Record<Exemption, number>> = {};
  readonly causes = new Causes(this);
  readonly disk: Disk;
  readonly diskFaults = new DiskFaults();
  readonly keys = new Keys(this);
  /** The processes and sockets of the services, and their PID files and logs. */
  readonly system = new SimulatedHost(this.clock);
  readonly programs: readonly Program[];
  readonly services: readonly SimulatedService[];
  readonly destinations: readonly ManagedFile[];
  readonly host: Host;
  readonly hooks: Hooks | undefined;
  readonly otherAdmin: OtherAdmin;
  readonly checks = {
    files: new FileCheck(this),
    reloads: new ReloadCheck(this),
    services: new ServiceCheck(this),
    problems: new ProblemCheck(this),
    status: new StatusCheck(this),
    waits: new WaitCheck(this),
    predictions: new PredictionCheck(this),
    rejections: new RejectionCheck(this),
    rates: new RateCheck(this),
  };
  /** The version of each template; undefined while it is broken. */
  readonly templates = new Map<string, number | undefined>();
  /** The templates that have ever read a list. */
  readonly listsOfTemplates = new Set<string>();
  areRolloutsPaused = false;
  /** The probability that a system call of the service layer fails with EMFILE. */
  shortageRate = 0;
  /** conf.d has no file for now. `confd` and the hooks are what it gets back. */
  isConfdEmpty = false;
  #confd: Confd;
  #templateVersions = 0;
  readonly #dice: Dice;
  readonly #latencies: Dice;
  /** The share of system calls that take time. */
  readonly #slowShare: number;

  constructor(seed: number, options: WorldOptions) {
    this.profile = options.profile ?? RENDERER_PROFILE;
    this.#dice = new Dice(seed);
    this.#latencies = this.fork();
    this.#slowShare = this.#dice.pick([0, 0.1, 0.5]);
    this.trace = new Trace(this.clock, options);
    this.violations = new Violations(this.trace);
    this.trace.add('sim', `seed ${seed}, profile ${this.profile}`);
    this.otherAdmin = new OtherAdmin(this);
    this.disk = new Disk(this);
    this.hooks = this.profile === HOOKS_PROFILE ? new Hooks(this) : undefined;
    this.host = new Host(this, options.wrapDeps);
    const confd = randomConfd(this.fork());
    this.#confd = confd;
    this.#traceConfd(new Map());
    this.system.installed.add('nginx');
    this.system.listen(this.system.start('other'), BUSY_PORT);
    this.programs = confd.programs.map((program) =>
      program.kind === 'service' ? new SimulatedService(this, program) : new Program(this, program),
    );
    this.services = this.programs.filter((program) => program instanceof SimulatedService);
    this.destinations = confd.files.flatMap(destinationsOf).map((one) => new ManagedFile(this, one, confd));
    this.disk.makeDirectory(TEMPLATES);
    for (const { name } of confd.files) this.writeTemplate(name, true);
    const values: Record<string, string> = { [SHARED_KEY]: '1' };
    for (const { dest, name, key, isItem } of this.destinations) {
      this.disk.makeDirectory(dirname(dest));
      values[key] = '1';
      if (isItem || !this.#dice.chance(0.3)) continue;
      // Another program, such as confd, may have rendered it, and not have verified it.
      const isRendered = this.#dice.chance(0.3);
      if (isRendered && this.#dice.chance(0.2)) values[key] = '1!verify';
      this.disk.edit(
        dest,
        isRendered ? `${name} ${this.templates.get(name)} ${values[key]} 1 end` : 'from the package',
      );
    }
    for (const file of this.destinations) file.load(file.text);
    this.keys.put(values);
  }

  get confd(): Confd {
    return this.#confd;
  }

  /** A generator of its own for one part, so that its draws don't change those of the others. */
  fork(): Dice {
    return new Dice(this.#dice.uint32());
  }

  /** The duration of a system call. */
  latencyMs(): number {
    return this.#latencies.chance(this.#slowShare) ? this.#latencies.duration(0.1, 20) : 0;
  }

  count(name: string): void {
    this.totals[name] = (this.totals[name] ?? 0) + 1;
  }

  /** Counts a case that would be a violation without the exemption. */
  exempt(exemption: Exemption): void {
    this.exemptions[exemption] = (this.exemptions[exemption] ?? 0) + 1;
  }

  /** Records a violation unless the invariant holds, or an exemption applies. Counts the check only if none does. */
  check(invariant: Invariant, holds: boolean, detail: string, exemptions?: Exemptions): void {
    const exemption = exemptions && (Object.keys(exemptions) as Exemption[]).find((name) => exemptions[name]);
    if (exemption === undefined) this.checked[invariant] = (this.checked[invariant] ?? 0) + 1;
    if (holds) return;
    if (exemption === undefined) this.violations.add(invariant, detail);
    else this.exempt(exemption);
  }

  file(dest: string): ManagedFile {
    const file = this.destinations.find((one) => one.dest === dest);
    assert(file !== undefined, `${dest} is not a destination`);
    return file;
  }

  program(name: string): Program {
    const program = this.programs.find((one) => one.name === name);
    assert(program !== undefined, `${name} is not a program`);
    return program;
  }

  service(name: string): SimulatedService {
    const service = this.program(name);
    assert(service instanceof SimulatedService, `${name} is not a service`);
    return service;
  }

  writeTemplate(name: string, isValid: boolean, list?: string): void {
    const version = isValid ? ++this.#templateVersions : undefined;
    this.templates.set(name, version);
    if (list !== undefined) this.listsOfTemplates.add(name);
    for (const file of this.destinations)
      if (file.name === name) this.causes.set('broken template', file, !isValid);
    this.trace.add('edit', `template ${name}: ${version ?? 'broken'}`);
    this.disk.edit(
      templateOf(name),
      isValid ? `${name} ${version}${list === undefined ? '' : ` ${list}`}` : BROKEN_TEMPLATE,
    );
  }

  writeConfd(confd: Confd): void {
    const before = toToml(this.#confd);
    this.#confd = confd;
    this.#traceConfd(before);
    for (const file of this.destinations) {
      file.configure(confd);
      if (file.isMoving && file.treatment?.file.isGrouped === true)
        this.checks.reloads.disturbGroup(file.treatment.program.name);
    }
  }

  /** Called by the disk after anything may have changed at a path. */
  onWrite(path: string, writer: Writer): void {
    const file = this.destinations.find(({ dest }) => dest === path);
    const text = file && this.disk.text(path);
    if (file === undefined || text === file.text) return;
    for (const check of this.hooks?.checks ?? []) check.observe(file);
    const before = file.text;
    file.text = text;
    this.trace.add('file', `${path} by ${writer}: ${text ?? '(removed)'}`);
    const { isForeign } = file;
    // A file that was left behind is foreign, although its content is confetd's.
    const wasOwn = !isForeign || file.lastWriter === 'confetd';
    file.lastWriter = writer;
    if (writer !== 'confetd' && wasOwn && file.program?.kind === 'command') file.editedAway.add(before);
    const isRollback = this.checks.files.onWrite(file, before, writer);
    this.checks.reloads.onWrite(file, isForeign || writer !== 'confetd', isRollback);
    if (writer === 'confetd' && !isRollback) this.checks.rejections.onWrite(file, before);
  }

  readonly onError = (error: unknown): void => {
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.violations.add('nothing throws', detail);
  };

  #traceConfd(before: ReadonlyMap<string, string>): void {
    const after = toToml(this.#confd);
    for (const name of new Set([...before.keys(), ...after.keys()])) {
      const text = after.get(name);
      if (text === before.get(name)) continue;
      const lines = text?.split('\n').filter((line) => !/^(src|keys) /.test(line));
      this.trace.add('edit', `${name}.toml: ${lines?.join('; ') ?? '(removed)'}`);
    }
  }
}
