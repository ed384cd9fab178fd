import { basename, dirname } from 'node:path';
import { sleep } from '../../../../src/lib/io/clock.js';
import type { ResourceStatus } from '../../../../src/proto/generated/render.js';
import { type ReasonName, stateName } from '../../../../src/proto/render-status.js';
import { keyOf, parse } from '../content.js';
import type { Dice } from '../dice.js';
import { type Daemon, STATE_DIRECTORY } from '../host.js';
import type { ManagedFile } from '../managed-file.js';
import type { World } from '../world.js';
import { codeOf, describeStatus } from './answer-check.js';

/** The longest backoff is an hour. */
const RECOVERY_MS = 3 * 3_600_000;
/** Rate limits, splay and rollouts delay a change, but no backoff may. */
const CHANGE_MS = 55_000;
/** The reasons that, by design, last until an operator acts or something changes. */
const NEED_OPERATOR: readonly ReasonName[] = [
  'ServiceRejected',
  'ServiceCrashed',
  'NotInForce',
  'ReloadInterrupted',
  'Modified',
  'KeysMissing',
];
/** The reasons that may last as long as that of another file. A reload fails until a blocked group gets its correction. */
const OF_GROUP: readonly ReasonName[] = ['GroupBlocked', 'GroupRolledBack', 'ReloadFailed'];

/** Ends a run, once all faults have ended: the renderer must recover, and then handle what is hard even without faults. */
export class LivenessCheck {
  readonly #world: World;
  readonly #dice: Dice;

  constructor(world: World) {
    this.#world = world;
    this.#dice = world.fork();
  }

  async run(): Promise<void> {
    await this.#recover();
    const { confd } = this.#world;
    for (const { role, program = '' } of confd.files) {
      if (role === 'crt') await this.#renewCertificate(program);
      if (role === 'main') await this.#addNeededFile(program);
    }
    await this.#breakOneFile();
    await this.#restart();
  }

  async #recover(): Promise<void> {
    const { host, programs, diskFaults } = this.#world;
    await this.#daemon();
    // If the record of a deleted item was unreadable, its file stays until the next start.
    if (diskFaults.unreadable.has(STATE_DIRECTORY)) await host.restart(10_000);
    const { renderer } = await this.#daemon();
    await host.operate('resume', () => renderer.resume(''));
    for (const program of programs) if (program.state === 'stopped') program.startByHand();
    const needsOperator = (file: ResourceStatus, all: readonly ResourceStatus[]): boolean =>
      NEED_OPERATOR.includes(codeOf(file)) ||
      (OF_GROUP.includes(codeOf(file)) && all.some((other) => NEED_OPERATOR.includes(codeOf(other))));
    const left = await this.#converge('all that can be applied is', RECOVERY_MS, needsOperator);
    if (left.length === 0) return;
    this.#world.count('recoveries with an operator');
    for (const { dest } of left.filter((file) => ['Modified', 'KeysMissing'].includes(codeOf(file))))
      await host.operate(`accept ${dest}`, () => renderer.accept(dest));
    this.#world.checks.reloads.onRetry();
    await host.operate('retry', async () => renderer.retry(''));
    for (const program of programs) program.startByHand();
    await this.#converge('an operator can get everything applied', RECOVERY_MS);
  }

  async #renewCertificate(service: string): Promise<void> {
    const { keys, clock } = this.#world;
    const [crt, key] = [keyOf(`${service}-crt`), keyOf(`${service}-key`)];
    const pair = () => `pair:${keys.revision + 1}`;
    await this.#change('a certificate and its key are loaded', { [crt]: pair(), [key]: pair() });
    const [first, second] = this.#dice.chance(0.5) ? [crt, key] : [key, crt];
    const renewed = pair();
    keys.put({ [first]: renewed });
    await sleep(clock, this.#dice.duration(1, 300_000));
    await this.#change('a certificate and its key are loaded', { [second]: renewed });
  }

  async #addNeededFile(service: string): Promise<void> {
    const { keys, totals, violations } = this.#world;
    const others = this.#world
      .program(service)
      .files()
      .filter(({ treatment }) => isMovable(treatment));
    if (others.length === 0) return;
    const { key, isItem } = this.#dice.pick(others);
    const invariant = 'a main file and a file that it needs pass at the first try';
    if (isItem) await this.#change('a deleted item is applied', { [key]: undefined });
    const failures = () => (totals['failed commands'] ?? 0) + (totals['rejected activations'] ?? 0);
    const [id, before] = [keys.revision + 1, failures()];
    const main = keyOf(`${service}-main`);
    await this.#change(invariant, { [main]: `needs:${id}`, [key]: `has:${id}` });
    if (failures() > before) violations.add(invariant, `${service} has failed at first`);
    await this.#change('a change is applied', { [main]: String(id) });
  }

  async #breakOneFile(): Promise<void> {
    const { keys, clock, programs } = this.#world;
    const candidates = programs
      .map((program) => program.files().filter(({ treatment }) => isMovable(treatment)))
      .filter(([first]) => first?.treatment?.program.verifies)
      .filter((files) => files.length > 1 && !this.#hasGroup(files));
    if (candidates.length === 0) return;
    const files = this.#dice.pick(candidates);
    const broken = this.#dice.pick(files);
    const other = this.#dice.pick(files.filter((file) => file !== broken));
    keys.put({ [broken.key]: `${keys.revision + 1}!verify` });
    await sleep(clock, this.#dice.duration(20_000, 300_000));
    await this.#change('a broken file delays no other', { [other.key]: String(keys.revision + 1) }, broken);
    await this.#change('a change is applied', { [broken.key]: String(keys.revision + 1) });
  }

  /** A clean restart changes and reloads nothing, and removes what earlier processes have staged. */
  async #restart(): Promise<void> {
    const { host, totals, violations, disk, clock, destinations, keys } = this.#world;
    const work = () => (totals['files written'] ?? 0) + (totals.reloads ?? 0);
    const before = work();
    // A start may remove the files of deleted items that the previous process has lost track of.
    const hasLeftovers = destinations.some(
      ({ key, text }) => text !== undefined && keys.value(key) === undefined,
    );
    await host.restart(10_000);
    await sleep(clock, CHANGE_MS);
    await this.#converge('a restart changes nothing', CHANGE_MS);
    const daemon = await this.#daemon();
    if (work() > before && !hasLeftovers)
      violations.add('a restart changes nothing', 'a file was written or reloaded');
    for (const { dest } of daemon.renderer.status().resources) {
      const staged = disk.list(dirname(dest)).filter((name) => name.startsWith(`.${basename(dest)}.`));
      if (staged.length > 0) violations.add('staged files are removed', staged.join(' '));
    }
    await host.restart(10_000);
  }

  async #change(
    invariant: string,
    values: Readonly<Record<string, string | undefined>>,
    broken?: ManagedFile,
  ): Promise<void> {
    const { keys, checks, onError } = this.#world;
    checks.rates.onStimulus();
    checks.answers.wait(await this.#daemon(), keys.put(values)).catch(onError);
    await this.#converge(invariant, CHANGE_MS, ({ dest }) => dest === broken?.dest);
  }

  /** Waits until each file is up to date and loaded, or excused. Returns those that are only excused. */
  async #converge(
    invariant: string,
    limitMs: number,
    isExcused: (file: ResourceStatus, all: readonly ResourceStatus[]) => boolean = () => false,
  ): Promise<readonly ResourceStatus[]> {
    const { clock, checks, violations, destinations, keys } = this.#world;
    const daemon = await this.#daemon();
    for (let waitedMs = 0; ; ) {
      const stepMs = Math.min(Math.max(waitedMs, 1_000), limitMs - waitedMs);
      await sleep(clock, stepMs);
      waitedMs += stepMs;
      const all = await checks.answers.status(daemon);
      const { sourceRevision, configErrors } = daemon.renderer.status();
      const left = all.filter(({ status }) => stateName(status) !== 'up_to_date');
      const problems = [
        ...(sourceRevision < keys.revision && all.length > 0 ? ['the renderer is behind the keys'] : []),
        ...configErrors,
        ...left.filter((file) => !isExcused(file, all)).map(describeStatus),
        ...destinations.flatMap((file) =>
          left.some(({ dest }) => dest === file.dest) ? [] : this.#lackOf(file),
        ),
        ...[...daemon.slots.held].map((rollout) => `the slot of ${rollout} isn't released`),
      ];
      if (problems.length === 0) return left;
      if (waitedMs >= limitMs) {
        violations.add(invariant, problems.join('; '));
        return [];
      }
    }
  }

  /** What is missing for a file to be applied, judged without asking the renderer. */
  #lackOf(file: ManagedFile): readonly string[] {
    const { keys, templates } = this.#world;
    const { dest, text, loaded, treatment } = file;
    if (file.isMoving) return [`${dest} doesn't get its new configuration`];
    // confetd doesn't remove what somebody else has written.
    if (treatment === undefined || (file.isForeign && keys.value(file.key) === undefined)) return [];
    const isCurrent = text === undefined || parse(text)?.version === templates.get(file.name);
    if (!isCurrent || file.revisionsOf(text, keys.revision).length === 0) return [`${dest} is ${text}`];
    return loaded === text || file.isUnproven ? [] : [`${dest} is ${text}, but ${loaded} is loaded`];
  }

  async #daemon(): Promise<Daemon> {
    const { host, clock } = this.#world;
    while (host.daemon?.renderer.status().filesKnown !== true) await sleep(clock, 1_000);
    return host.daemon;
  }

  #programOf(dest: string) {
    const name = this.#world.file(dest).treatment?.program.name;
    return name === undefined ? undefined : this.#world.program(name);
  }

  /** Whether their program has a `[[group]]`, whose reload group is never split. */
  #hasGroup([file]: readonly ManagedFile[]): boolean {
    const files = this.#programOf(file?.dest ?? '')?.files() ?? [];
    return files.some(({ treatment }) => treatment?.file.isGrouped);
  }
}

function isMovable(treatment: ManagedFile['treatment']): boolean {
  return treatment?.file.role === 'other' || treatment?.file.role === 'items';
}
