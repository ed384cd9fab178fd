import { sleep, type Timer } from '../../../src/lib/io/clock.ts';
import type { RendererSession } from '../../../src/render/index.ts';
import { mainFileOf, randomEdit, TEMPLATES } from './confd.ts';
import { DEFECTS, keyOf, SHARED_KEY } from './content.ts';
import type { Dice } from './dice.ts';
import type { Crash } from './host.ts';
import { PROGRAM_FAULTS } from './program.ts';
import type { World } from './world.ts';

const ACTIONS = 30;

/** Changes keys and files, acts as an operator, and injects faults, at random times. */
export class Nemesis {
  readonly #world: World;
  readonly #dice: Dice;
  readonly #timers: Timer[] = [];
  /** Whether a template was changed without the watcher noticing. */
  #hasMissedEdit = false;

  readonly #faults: Readonly<Record<string, () => void>> = {
    'bad values': () => this.#putDefect(),
    'late crashes': () => this.#putLateCrash(),
    'deleted keys': () => this.#put({ [this.#anyFile().key]: undefined }),
    'dependent files': () => this.#putDependent(),
    'startup settings': () => this.#putStartupSetting(),
    'lost sources': () => this.#loseSource(),
    'I/O errors': () => this.#failOperations(),
    shortages: () => this.#failSystemCalls(),
    'full disks': () => this.#fillDirectory(),
    'hanging directories': () => this.#hangDirectory(),
    kills: () => this.#crash('kill'),
    'power losses': () => this.#crash('power loss'),
    restarts: () => this.#restart(),
    'faulty programs': () => this.#breakProgram(),
    'stopped services': () => this.#stopService(),
    'paused rollouts': () => this.#pauseRollouts(),
    'edits of conf.d': () => this.#editConfd(),
    'edits of templates': () => this.#editTemplate(),
    'one-shots': () => this.#runOneShots(),
    pauses: () => this.#pause(),
    'retries and accepts': () => this.#retryOrAccept(),
  };

  constructor(world: World) {
    this.#world = world;
    this.#dice = world.fork();
  }

  /** Each run has only some kinds of faults, which then happen often enough to meet each other. */
  async run(): Promise<void> {
    const { clock, trace, checks, faults, host } = this.#world;
    const dice = this.#dice;
    const share = dice.pick([0.15, 0.3, 0.6]);
    // The model learns only from a daemon when an edit of conf.d has taken effect.
    const kinds = Object.keys(this.#faults).filter(
      (kind) => dice.chance(share) && (host.hasState || kind !== 'edits of conf.d'),
    );
    const interference = dice.pick([0, 0.1, 0.4]);
    trace.add('sim', `faults: ${kinds.join(', ')}`);
    for (let action = 0; action < ACTIONS; action++) {
      await sleep(clock, dice.duration(1, dice.chance(0.05) ? 600_000 : 10_000));
      checks.rates.onStimulus();
      this.#world.hooks?.disturb();
      if (kinds.length > 0 && dice.chance(0.45)) {
        const kind = dice.pick(kinds);
        faults[kind] = (faults[kind] ?? 0) + 1;
        checks.rejections.onInput();
        this.#faults[kind]?.();
      } else if (dice.chance(interference)) this.#interfere();
      else if (dice.chance(0.7)) this.#putValid();
      else this.#ask();
    }
  }

  /** Ends all faults, and corrects the keys and templates that are wrong. */
  heal(): void {
    const world = this.#world;
    const { keys, host } = world;
    world.trace.add('sim', 'all faults end');
    world.checks.rates.onStimulus();
    for (const timer of this.#timers) timer.cancel();
    world.checks.rejections.onInput();
    world.otherAdmin.stop();
    world.shortageRate = 0;
    host.heal();
    world.hooks?.heal();
    world.diskFaults.heal();
    keys.setReachable(true);
    world.areRolloutsPaused = false;
    for (const program of world.programs) program.fault = undefined;
    for (const service of world.services) service.onStop = undefined;
    const broken = [...world.templates].filter(([, version]) => version === undefined);
    for (const [name] of broken) world.writeTemplate(name, true);
    // A template that couldn't be read is only read again with conf.d.
    if (broken.length > 0 || this.#hasMissedEdit || host.process?.unreadable.has(TEMPLATES) === true)
      host.notifyOfEdit();
    const wrong = world.destinations.filter(
      ({ key, isItem }) => !/^\d+$/.test(keys.value(key) ?? (isItem ? '0' : '')),
    );
    if (wrong.length > 0) keys.put(Object.fromEntries(wrong.map(({ key }) => [key, this.#newValue()])));
  }

  #anyFile() {
    return this.#dice.pick(this.#world.destinations);
  }

  #newValue(suffix = ''): string {
    return `${this.#world.keys.revision + 1}${suffix}`;
  }

  #put(values: Readonly<Record<string, string | undefined>>): void {
    const { keys, host, checks, onError } = this.#world;
    // The change doesn't wait for the answer, because the faults are timed to hit it.
    if (host.daemon !== undefined) checks.predictions.askAmidFaults(host.daemon, values).catch(onError);
    const revision = keys.put(values);
    if (host.daemon !== undefined && this.#dice.chance(0.5))
      checks.waits.wait(host.daemon, revision).catch(onError);
  }

  /** Asks for the status, for all files, or for an earlier change again. */
  #ask(): void {
    const { host, keys, checks, onError } = this.#world;
    const { daemon } = host;
    if (daemon === undefined) return;
    const revision = Math.max(1, keys.revision - this.#dice.below(3));
    if (this.#dice.chance(0.6)) checks.status.ask(daemon).catch(onError);
    else checks.waits.wait(daemon, revision, ['repeated change', 'all files']).catch(onError);
  }

  #putValid(): void {
    const { keys } = this.#world;
    const { key, isItem } = this.#anyFile();
    const value = this.#newValue();
    const earlier = keys.value(key, Math.max(1, keys.revision - 1 - this.#dice.below(4)));
    this.#put(
      this.#dice.pick([
        { [key]: value },
        { [key]: isItem ? undefined : value },
        { [key]: earlier },
        { [key]: value, [this.#anyFile().key]: value },
        { [SHARED_KEY]: value },
      ]),
    );
  }

  #putDefect(): void {
    const shared = this.#dice.chance(0.3) ? { [SHARED_KEY]: this.#newValue() } : {};
    this.#put({ [this.#anyFile().key]: this.#newValue(this.#dice.pick(DEFECTS)), ...shared });
  }

  /** Puts a certificate and its key, or a main file and one that it needs: together, or one after the other. */
  #putDependent(): void {
    const { confd, keys, destinations } = this.#world;
    const fixed = confd.files.filter(({ role }) => role === 'main' || role === 'crt');
    if (fixed.length === 0) return;
    const { name, role, program } = this.#dice.pick(fixed);
    const id = keys.revision + 1;
    const others = destinations.filter((file) => file.treatment?.program.name === program);
    const values =
      role === 'crt'
        ? [{ [keyOf(name)]: `pair:${id}` }, { [keyOf(`${program}-key`)]: `pair:${id}` }]
        : [{ [keyOf(name)]: `needs:${id}` }, { [this.#dice.pick(others).key]: `has:${id}` }];
    const [first = {}, second = {}] = this.#dice.chance(0.5) ? values : values.reverse();
    if (this.#dice.chance(0.3)) this.#put({ ...first, ...second });
    else {
      this.#put(first);
      this.#later(() => this.#put(second));
    }
  }

  /** Puts a value that crashes a service soon after its reload, and another change that may come during `healthy_for`. */
  #putLateCrash(): void {
    const { services, clock } = this.#world;
    const files = services.flatMap((service) => service.files());
    if (files.length === 0) return;
    const { key, program } = this.#dice.pick(files);
    this.#put({ [key]: this.#newValue('!late') });
    const next = this.#dice.pick(program?.files() ?? files);
    this.#timers.push(
      clock.schedule(this.#dice.duration(10, 500), () => this.#put({ [next.key]: this.#newValue() })),
    );
  }

  /** confetd may be killed in the middle of the restart. */
  #putStartupSetting(): void {
    const { services, keys, host } = this.#world;
    if (services.length === 0) return;
    const service = this.#dice.pick(services);
    if (this.#dice.chance(0.3)) service.onStop = () => host.crashAfter(0, 'kill');
    this.#put({ [keyOf(`${service.name}-main`)]: `startup:${keys.revision + 1}` });
  }

  /** Runs a task some time later, unless all faults have ended by then. */
  #later(task: () => void): void {
    const timer = this.#world.clock.schedule(this.#dice.duration(10, 60_000), () => {
      this.#world.checks.rates.onStimulus();
      this.#world.checks.rejections.onInput();
      task();
    });
    this.#timers.push(timer);
  }

  /** Starts a fault, which ends some time later. A change follows, so that the fault has something to hit. */
  #during(fault: string, set: (isOn: boolean) => void): void {
    const toggle = (isOn: boolean): void => {
      this.#world.trace.add('fault', `${isOn ? 'begins' : 'ends'}: ${fault}`);
      this.#world.checks.rejections.onInput();
      set(isOn);
    };
    this.#putValid();
    this.#timers.push(
      this.#world.clock.schedule(this.#dice.duration(0.1, 500), () => {
        toggle(true);
        this.#later(() => toggle(false));
      }),
    );
  }

  #loseSource(): void {
    this.#during('the source is lost', (isOn) => this.#world.keys.setReachable(!isOn));
  }

  #failOperations(): void {
    const rate = this.#dice.pick([0.02, 0.1, 0.5]);
    this.#during(`${rate} of all file operations fail`, (isOn) => {
      this.#world.diskFaults.errorRate = isOn ? rate : 0;
    });
  }

  #failSystemCalls(): void {
    const rate = this.#dice.pick([0.02, 0.1, 0.5]);
    this.#during(`${rate} of the service layer's system calls fail`, (isOn) => {
      this.#world.shortageRate = isOn ? rate : 0;
    });
  }

  #anyDirectory(): string {
    const { disk } = this.#world;
    const hasFiles = (directory: string) =>
      disk.list(directory).some((name) => disk.inode(`${directory}/${name}`) !== undefined);
    const used = disk.directories.filter(hasFiles);
    return this.#dice.pick(this.#dice.chance(0.8) ? used : disk.directories);
  }

  #fillDirectory(): void {
    const directory = this.#anyDirectory();
    const { full } = this.#world.diskFaults;
    this.#during(`${directory} is full`, (isOn) => (isOn ? full.add(directory) : full.delete(directory)));
  }

  #hangDirectory(): void {
    const directory = this.#anyDirectory();
    const { diskFaults } = this.#world;
    // Templates are read without a timeout, so the whole process would hang.
    if (directory === TEMPLATES) return;
    this.#during(`${directory} hangs`, (isOn) => {
      if (!isOn) diskFaults.endHang(directory);
      else if (!diskFaults.hanging.has(directory)) diskFaults.hanging.set(directory, []);
    });
  }

  /** Crashes now, or in the middle of a change, and perhaps again during the recovery. */
  #crash(kind: Crash): void {
    const { host } = this.#world;
    if (this.#dice.chance(0.2)) host.crash(kind);
    else {
      host.crashAfter(this.#dice.below(30), kind);
      this.#putValid();
    }
    while (this.#dice.chance(0.3)) host.crashAfter(this.#dice.below(20), this.#dice.pick(['kill', kind]));
  }

  #restart(): void {
    const { host, clock, onError } = this.#world;
    const restart = () => void host.restart(this.#dice.pick([0, 100, 10_000])).catch(onError);
    if (this.#dice.chance(0.5)) this.#putValid();
    this.#timers.push(clock.schedule(this.#dice.duration(0.1, 1_000), restart));
  }

  /** Changes come while the one-shots run, and some of those are killed or interrupted. */
  #runOneShots(): void {
    const { host, onError } = this.#world;
    host.runOneShots(1 + this.#dice.below(4)).catch(onError);
    if (this.#dice.chance(0.3)) this.#putDefect();
    else this.#putValid();
    if (this.#dice.chance(0.4)) host.crashAfter(this.#dice.below(40), 'kill');
  }

  #breakProgram(): void {
    const program = this.#dice.pick(this.#world.programs);
    const fault = this.#dice.pick(PROGRAM_FAULTS);
    this.#during(`${program.name} is ${fault}`, (isOn) => {
      program.fault = isOn ? fault : undefined;
    });
    // Only a change shows that a service ignores its files.
    const files = fault === 'ignoring' ? program.files() : [];
    if (files.length > 0) this.#put({ [this.#dice.pick(files).key]: this.#newValue() });
  }

  #stopService(): void {
    const { services } = this.#world;
    if (services.length === 0) return;
    const service = this.#dice.pick(services);
    const how = this.#dice.pick(['stop', 'stop', 'crash'] as const);
    this.#during(`${service.name} is down`, (isOn) => {
      if (isOn) service[how]();
      else service.startByHand();
    });
    // A file's own problem must not hide that of its service.
    const { dest, key } = this.#world.file(mainFileOf(service.name));
    if (this.#dice.chance(0.3)) this.#pause(dest);
    if (this.#dice.chance(0.3)) this.#put({ [key]: this.#newValue('!check') });
    this.#timers.push(this.#world.clock.schedule(this.#dice.duration(500, 5_000), () => this.#ask()));
  }

  #pauseRollouts(): void {
    this.#during('rollouts are paused', (isOn) => {
      this.#world.areRolloutsPaused = isOn;
    });
  }

  #editConfd(): void {
    this.#world.writeConfd(randomEdit(this.#dice, this.#world.confd));
    this.#world.host.notifyOfEdit();
  }

  #editTemplate(): void {
    this.#world.writeTemplate(this.#anyFile().name, this.#dice.chance(0.7));
    if (this.#dice.chance(0.8)) this.#world.host.notifyOfEdit();
    else this.#hasMissedEdit = true;
  }

  /** Somebody else works on a file, often while confetd changes that one or another of its program. */
  #interfere(): void {
    const { otherAdmin, faults } = this.#world;
    const dice = this.#dice;
    faults['other admins'] = (faults['other admins'] ?? 0) + 1;
    const file = this.#anyFile();
    const changing = dice.chance(0.5) ? file : dice.pick([file, ...(file.program?.files() ?? [])]);
    otherAdmin.interfere(file, changing);
    const defect = dice.chance(0.3) ? dice.pick(['!verify', '!load']) : '';
    if (dice.chance(0.8)) this.#put({ [changing.key]: this.#newValue(defect) });
  }

  #pause(dest = this.#dice.chance(0.2) ? undefined : this.#anyFile().dest): void {
    const forMs = this.#dice.pick([0, 0, 5_000]);
    const { host, onError } = this.#world;
    host.pause(dest, forMs).catch(onError);
    this.#later(() => void host.resume(dest).catch(onError));
  }

  #retryOrAccept(): void {
    const dest = this.#dice.chance(0.5) ? undefined : this.#anyFile().dest;
    const verb = this.#dice.pick(['retry', 'accept'] as const);
    const { host, hooks, onError } = this.#world;
    const accept = (session: RendererSession) => {
      if (dest === undefined) hooks?.onAcceptAll(session);
      return session.accept(dest);
    };
    if (verb === 'retry') host.retry(dest).catch(onError);
    else host.operate(`accept ${dest ?? 'all'}`, accept).catch(onError);
  }
}
