import { basename, dirname, extname } from 'node:path';
import { sleep } from '../../../../src/lib/io/clock.ts';
import type { ResourceStatus } from '../../../../src/proto/generated/render.ts';
import { stateName } from '../../../../src/proto/render-status.ts';
import { fitTogether, hasDefect, keyOf, parse, SHARED_KEY, startupSettingOf } from '../content.ts';
import type { Dice } from '../dice.ts';
import { type Daemon, STATE_DIRECTORY } from '../host.ts';
import type { ManagedFile } from '../managed-file.ts';
import type { World } from '../world.ts';
import type { Exemption } from './exemptions.ts';
import type { Invariant } from './invariants.ts';
import { codeOf, describeStatus } from './status-check.ts';

/** The longest backoff is an hour. */
const RECOVERY_MS = 3 * 3_600_000;
/** Rate limits, splay and rollouts delay a change, but no backoff may. */
const CHANGE_MS = 55_000;
/** Long enough for the renderer to look at its services and files once. */
const POLL_MS = 7_000;
/** The interval of the scans between two resyncs. */
const SCAN_MS = 60_000;
const BAD_CHANGES = 3;
/** The reasons that, by design, last until an operator acts or something changes. */
const NEED_OPERATOR: readonly string[] = [
  'ServiceRejected',
  'ServiceCrashed',
  'RestartRequired',
  'ReloadInterrupted',
  'Modified',
  'NotPruned',
];
/** The reasons that may last as long as that of another file. A reload fails until a blocked group gets its correction. */
const OF_GROUP: readonly string[] = ['GroupBlocked', 'GroupRolledBack', 'ReloadFailed'];

/** Ends a run, once all faults have ended: the renderer must recover, and then handle what is hard even without faults. */
export class LivenessCheck {
  readonly #world: World;
  readonly #dice: Dice;

  constructor(world: World) {
    this.#world = world;
    this.#dice = world.fork();
  }

  async run(): Promise<void> {
    const { confd, host, hooks } = this.#world;
    if (!host.hasState) return this.#runOnce();
    await this.#recover();
    if (hooks !== undefined) await hooks.recover();
    for (const { role, program = '' } of confd.files) {
      if (role === 'crt') await this.#renewCertificate(program);
      if (role === 'main') await this.#addNeededFile(program);
    }
    await this.#makeBadChanges();
    await this.#obstructOneFile();
    await this.#removeLeftover();
    await this.#stallService();
    await this.#rotateLogs();
    await this.#restart();
    await this.#askAboutEdit();
    await this.#removeFile();
    await this.#emptyConfd();
    await this.#bootAfterRejection();
    if (hooks !== undefined) await hooks.recover();
    if (hooks === undefined) await this.#emptyList();
    await this.#restoreStore();
    if (hooks !== undefined) await hooks.recover();
    await this.#editWhileStopped();
    await host.restart(10_000);
  }

  async #runOnce(): Promise<void> {
    const { host, clock, programs, destinations, keys, otherAdmin } = this.#world;
    while (host.process !== undefined) await sleep(clock, 1_000);
    // Without a state directory, the file of a deleted item stays, and it may be one that its program rejects.
    for (const file of destinations)
      if (file.text !== undefined && keys.value(file.key) === undefined) otherAdmin.write(file, undefined);
    // Only a restart changes a startup setting.
    for (const file of destinations.filter(
      ({ text, loaded }) => startupSettingOf(`${text} ${loaded}`) !== '',
    )) {
      otherAdmin.edit(file);
      file.program?.start();
    }
    for (const program of programs) program.startByHand();
    // An old file that crashes its service later must not do so during the reload.
    await sleep(clock, CHANGE_MS);
    const { ok = false, files = [] } = (await host.runOnce(false)) ?? {};
    const errors = files.map(({ error }) => error).filter((error) => error !== '');
    this.#world.check('a one-shot succeeds without faults', ok, errors.join('; '));
  }

  async #recover(): Promise<void> {
    const { host, services, checks, clock } = this.#world;
    const { process } = await this.#daemon();
    // A pause takes effect only when it has been saved.
    await process.drainRequests();
    // If the record of a deleted item was unreadable, its file stays until the next start.
    if (process.unreadable.has(STATE_DIRECTORY)) await host.restart(10_000);
    await this.#daemon();
    await host.resume(undefined);
    if (process.hasRejectedPause && this.#world.disk.read(`${STATE_DIRECTORY}/pauses`) !== undefined) {
      this.#world.exempt('a rejected pause can return at a restart');
      await host.restart(10_000);
      await this.#daemon();
      await host.resume(undefined);
    }
    for (const service of services)
      if (service.state === 'stopped' && !checks.services.isRestarting(service)) service.start();
    this.#removeBrokenOrphans();
    const needsOperator = (file: ResourceStatus, all: readonly ResourceStatus[]): boolean =>
      NEED_OPERATOR.includes(codeOf(file)) ||
      all.some((other) => this.#isBrokenEdit(other, file)) ||
      (OF_GROUP.includes(codeOf(file)) && all.some((other) => NEED_OPERATOR.includes(codeOf(other))));
    const left = await this.#converge(
      'all that can be applied is',
      RECOVERY_MS,
      (file, all) => needsOperator(file, all) && !services.some((one) => checks.services.isRestarting(one)),
    );
    checks.services.onRecovered();
    if (left.length === 0) return;
    this.#world.exempt('a problem needs an operator');
    if (left.some((file) => left.some((other) => other !== file && this.#isBrokenEdit(other, file))))
      this.#world.exempt('an edit that stays holds up another file');
    await this.#accept(left.filter(awaitsAcceptance));
    await host.retry(undefined);
    for (const service of services) service.startByHand();
    const invariant = 'an operator can get everything applied';
    const ignored = await this.#converge(
      invariant,
      RECOVERY_MS,
      (file) => codeOf(file) === 'RestartRequired',
    );
    if (ignored.length === 0) return;
    // The last change may still be on its way.
    await sleep(clock, CHANGE_MS);
    for (const program of new Set(ignored.map(({ dest }) => this.#world.file(dest).program)))
      program?.restartByHand();
    await this.#converge(invariant, RECOVERY_MS);
  }

  async #accept(files: readonly ResourceStatus[]): Promise<void> {
    for (const { dest } of files)
      await this.#world.host.operate(`accept ${dest}`, (session) => session.accept(dest));
  }

  /** See conf.d.md: an edited file stays when its item is deleted. If no program can load it, its author has to remove it. */
  #removeBrokenOrphans(): void {
    const { destinations, keys, otherAdmin } = this.#world;
    for (const file of destinations) {
      const isOrphan = file.isItem && file.isForeign && keys.value(file.key) === undefined;
      if (!isOrphan || !hasDefect(file.text, '!load')) continue;
      this.#world.exempt('an edit that stays holds up another file');
      otherAdmin.write(file, undefined);
    }
  }

  /**
   * See known-limits.md: a broken edit that is kept holds up the other files of its program. With
   * `--interval=0`, an edit fails the change of the one file that it needs: see "Drift" in life-of-a-file.md.
   */
  #isBrokenEdit(edited: ResourceStatus, other: ResourceStatus): boolean {
    const { program, text, treatment } = this.#world.file(edited.dest);
    const heldUp = this.#world.file(other.dest);
    if (codeOf(edited) !== 'Modified' || program !== heldUp.program || program?.verifies([text]) !== false)
      return false;
    if (treatment?.file.settings.includes('on_drift = "report"') === true) return true;
    if (edited.status?.reason?.message.includes('left unchanged') === true) return true;
    return (
      this.#world.host.intervalMs === 0 &&
      stateName(other.status) === 'failed' &&
      fitTogether(program.files().map((file) => file.text)) &&
      !fitTogether([text]) &&
      fitTogether([text, heldUp.text])
    );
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
    const { keys, totals } = this.#world;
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
    this.#world.check(invariant, failures() === before, `${service} has failed at first`);
    await this.#change('a change is applied', { [main]: String(id) });
  }

  /** Changes that may each break a file, or repair one, are predicted and then stored anyway. They are undone together. */
  async #makeBadChanges(): Promise<void> {
    const { keys, checks, destinations, clock } = this.#world;
    const dice = this.#dice;
    const { revision } = keys;
    const first = dice.pick(destinations);
    const related = destinations.filter(({ program }) => program === first.program);
    const changed = new Set<string>();
    for (let count = 0; count < BAD_CHANGES; count++) {
      const id = keys.revision + 1;
      const value = dice.pick([
        undefined,
        `${id}`,
        `${id}!check`,
        `${id}!verify`,
        `${id}!port`,
        `needs:${id}`,
      ]);
      const values = {
        [dice.pick(related).key]: value,
        ...dice.pick([{}, {}, { [SHARED_KEY]: `${id}` }, { [dice.pick(related).key]: `has:${id}` }]),
      };
      for (const key of Object.keys(values)) changed.add(key);
      const daemon = await this.#daemon();
      const prediction = await checks.predictions.ask(daemon, values);
      checks.rates.onStimulus();
      const response = await checks.waits.wait(daemon, keys.put(values), ['keys']);
      // A wait may end at its first failure, before the other files are applied.
      while (daemon.session.renderer.status().resources.some(({ status }) => stateName(status) === 'pending'))
        await sleep(clock, 1_000);
      checks.predictions.compare(prediction, response);
    }
    const undone = Object.fromEntries([...changed].map((key) => [key, keys.value(key, revision)]));
    // See "Files that are left behind" in conf.d.md. Somebody else's file stays when its item is deleted again, unless
    // confetd has replaced it meanwhile.
    const isLeftBehind = (status: ResourceStatus): boolean => {
      const { key, isForeign } = this.#world.file(status.dest);
      return codeOf(status) === 'NotPruned' && isForeign && changed.has(key) && undone[key] === undefined;
    };
    const left = await this.#change('a change is applied', undone, isLeftBehind);
    if (left.length > 0) this.#world.exempt('the file of a deleted item may stay');
    await this.#accept(left);
  }

  /** One file can't be applied, and another one of the same program changes. Only a `[[group]]` relates files. */
  async #obstructOneFile(): Promise<void> {
    const { keys, clock, host, programs, services, checks } = this.#world;
    const dice = this.#dice;
    const pairs = programs
      .map((program) => program.files().filter(({ key }) => keys.value(key) !== undefined))
      .flatMap((files) => files.flatMap((one) => files.map((other) => [one, other] as const)))
      .filter(([one, other]) => one !== other && !(isGrouped(one) && isGrouped(other)))
      .filter((pair) => pair.every(({ key }) => !keys.value(key)?.includes(':')));
    if (pairs.length === 0) return;
    const [stuck, other] = dice.pick(pairs);
    const obstacle = dice.pick([
      'pause',
      ...(stuck.isItem ? [] : ['missing key']),
      ...(stuck.treatment?.file.hasCheck === true ? ['!check'] : []),
      ...(stuck.treatment?.program.verifies === true ? ['!verify', '!verify'] : []),
      ...(stuck.program?.kind === 'service' ? ['!load'] : []),
      ...(services.some((service) => service === stuck.program && service.crashesWhileWatched)
        ? ['!late', '!late']
        : []),
    ]);
    if (obstacle === 'pause') await host.pause(stuck.dest, 0);
    const value = `${keys.revision + 1}${obstacle === 'pause' ? '' : obstacle}`;
    checks.rates.onStimulus();
    keys.put({ [stuck.key]: obstacle === 'missing key' ? undefined : value });
    await sleep(clock, dice.duration(20_000, 300_000));

    const invariant = 'no file waits for an unrelated one';
    const isStuck = ({ dest }: { readonly dest: string }): boolean =>
      dest === stuck.dest || (isGrouped(stuck) && isGrouped(this.#world.file(dest)));
    const waited = checks.waits.wait(
      await this.#daemon(),
      keys.put({ [other.key]: String(keys.revision + 1) }),
      ['revision', 'keys', 'repeated change'],
    );
    await this.#converge(invariant, CHANGE_MS, isStuck);
    const { timedOut, problems } = await waited;
    this.#world.check(invariant, !timedOut && problems.length === 0, `the wait for ${other.dest} has failed`);
    if (obstacle === 'pause') await host.resume(stuck.dest);
    await this.#correct(stuck);
  }

  /** A change fails as the duplicate of a file that confetd doesn't manage, until somebody removes that. */
  async #removeLeftover(): Promise<void> {
    const { services, keys, disk, clock, checks } = this.#world;
    const files = services
      .flatMap((service) => service.files())
      .filter(({ key, treatment }) => isMovable(treatment) && keys.value(key)?.includes(':') === false);
    if (files.length === 0) return;
    const { key, dest, program } = this.#dice.pick(files);
    const value = `duplicate-${keys.revision + 1}`;
    const setLeftover = (text: string | undefined): void => {
      checks.rates.onStimulus();
      if (program !== undefined) program.leftover = text;
      disk.edit(`${dirname(dest)}/leftover${extname(dest)}`, text);
    };
    setLeftover(value);
    keys.put({ [key]: value });
    await sleep(clock, this.#dice.duration(20_000, 300_000));
    setLeftover(undefined);
    await this.#converge('a failure ends with its cause', SCAN_MS + CHANGE_MS);
  }

  /** A service is too slow for the proof of a good change, and logs errors meanwhile. Then nobody does anything. */
  async #stallService(): Promise<void> {
    const { services, keys, clock, checks } = this.#world;
    const file = services
      .flatMap((service) => service.files())
      .find(({ key, treatment }) => isMovable(treatment) && keys.value(key)?.includes(':') === false);
    if (file?.program === undefined) return;
    checks.rates.onStimulus();
    file.program.fault = 'hanging';
    keys.put({ [file.key]: String(keys.revision + 1) });
    await sleep(clock, CHANGE_MS);
    file.program.fault = undefined;
    await this.#converge('a failure ends with its cause', RECOVERY_MS);
  }

  /** See "Limits" in life-of-a-file.md: if a retry of the old content crashes the service just then, a backoff follows. */
  async #correct({ key, program }: ManagedFile): Promise<void> {
    const { keys, checks, clock, onError } = this.#world;
    const daemon = await this.#daemon();
    const mayCrash = keys.value(key)?.endsWith('!late') === true;
    const beganAtMs = clock.monotonicMs();
    checks.rates.onStimulus();
    checks.waits.wait(daemon, keys.put({ [key]: String(keys.revision + 1) })).catch(onError);
    await sleep(clock, POLL_MS);
    const hasCrashed = mayCrash && program !== undefined && program.stateSinceMs >= beganAtMs;
    if (hasCrashed) this.#world.exempt('a crash delays a good change');
    await this.#converge('a change is applied', hasCrashed ? RECOVERY_MS : CHANGE_MS - POLL_MS);
  }

  /** The first reload may cost one by confetd, if a file has been touched since the last. */
  async #rotateLogs(): Promise<void> {
    const { services, clock } = this.#world;
    const invariant = 'a reload by somebody else causes none';
    if (services.length === 0) return;
    for (const isFirst of [true, false]) {
      const before = this.#work();
      for (const service of services) {
        if (isFirst || this.#dice.chance(0.3)) service.restartByHand();
        else service.reloadByHand();
      }
      await sleep(clock, POLL_MS);
      await this.#converge(invariant, CHANGE_MS);
      this.#world.check(invariant, this.#work() === before, 'a file was written or reloaded', {
        'a doubt costs one reload': isFirst,
      });
    }
  }

  async #askAboutEdit(): Promise<void> {
    const { destinations, host, otherAdmin, checks, clock } = this.#world;
    // A resync would repair the edit.
    if (host.intervalMs > 0) return;
    const files = destinations.filter(({ treatment, text, isItem }) => treatment && text && !isItem);
    if (files.length === 0) return;
    const file = this.#dice.pick(files);
    const { text } = file;
    const before = this.#work();
    otherAdmin.edit(file);
    await sleep(clock, 1);
    await checks.status.ask(await this.#daemon());
    await sleep(clock, POLL_MS);
    const invariant = 'asking for the status changes nothing';
    this.#world.check(invariant, this.#work() === before, 'a file was written or reloaded');
    otherAdmin.write(file, text);
    await this.#converge('a change is applied', CHANGE_MS);
  }

  /** See "Emergency edits" in life-of-a-file.md. */
  async #editWhileStopped(): Promise<void> {
    const { destinations, host, otherAdmin, clock, keys } = this.#world;
    const file = destinations.find(({ treatment, text, isItem }) => isMovable(treatment) && text && !isItem);
    if (file === undefined) return;
    // The likeliest edit takes the last change back, and so gives an earlier version.
    const earlier = file.text;
    await this.#change('a change is applied', { [file.key]: String(keys.revision + 1) });
    const edit = this.#dice.pick(['edit-in-emergency', earlier]);
    await host.restart(10_000);
    otherAdmin.write(file, edit);
    await this.#daemon();
    await sleep(clock, CHANGE_MS);
    const invariant = 'an emergency edit stays until its keys change';
    this.#world.check(invariant, file.text === edit, `${file.dest} is ${file.text}`);
    await this.#change(invariant, { [file.key]: String(keys.revision + 1) });
  }

  async #removeFile(): Promise<void> {
    const { destinations, host, otherAdmin } = this.#world;
    const files = destinations.filter(
      ({ treatment, text, isItem }) =>
        text && !isItem && treatment?.file.settings.includes('on_drift = "report"') === false,
    );
    if (host.intervalMs === 0 || files.length === 0) return;
    otherAdmin.write(this.#dice.pick(files), undefined);
    await this.#converge('a scan restores a missing file', SCAN_MS + CHANGE_MS);
  }

  /** conf.d has no file while keys change and an item is deleted. The next recovery of the hooks shows what they have got. */
  async #emptyConfd(): Promise<void> {
    const { host, hooks, keys, clock, checks, destinations, totals } = this.#world;
    const setEmpty = async (isEmpty: boolean): Promise<void> => {
      this.#world.isConfdEmpty = isEmpty;
      this.#world.trace.add('edit', isEmpty ? 'conf.d is empty' : 'conf.d has its files again');
      host.notifyOfEdit();
      await sleep(clock, POLL_MS);
    };
    const work = () => this.#work() + (totals['runs of hooks'] ?? 0);
    await setEmpty(true);
    const before = work();
    const value = String(keys.revision + 1);
    const files = destinations.filter(({ key }) => keys.value(key)?.includes(':') === false);
    checks.rates.onStimulus();
    keys.put(
      Object.fromEntries([
        ...files.map(({ key, isItem }) => [key, isItem && this.#dice.chance(0.3) ? undefined : value]),
        ...(hooks?.checks ?? []).map(({ hook }) => [`${hook.directory}/1`, value]),
      ]),
    );
    if (this.#dice.chance(0.5)) await host.restart(10_000);
    await sleep(clock, SCAN_MS + CHANGE_MS);
    const detail = 'a file was written or reloaded, or a hook has run';
    this.#world.check('nothing happens while conf.d is empty', work() === before, detail);
    for (const check of hooks?.checks ?? []) check.onDaemon();
    await setEmpty(false);
    await this.#converge('what an empty conf.d has held up is applied', CHANGE_MS);
  }

  /**
   * The three rules of "Guards against lost keys" in life-of-a-file.md, for a file that reads one list. `#restoreStore`
   * has the second half of rule 2. No other template can do without its keys, so `KeysMissing` is excused nowhere else.
   */
  async #emptyList(): Promise<void> {
    const { host, keys, clock, checks, destinations } = this.#world;
    const files = destinations.filter(
      (file) =>
        file.treatment?.file.role === 'other' &&
        !isGrouped(file) &&
        keys.value(file.key)?.includes(':') === false,
    );
    if (files.length === 0) return;
    const file = this.#dice.pick(files);
    const { name, key, dest } = file;
    const edit = (list?: string): void => {
      checks.rates.onStimulus();
      this.#world.writeTemplate(name, true, list);
      host.notifyOfEdit();
    };
    const put = async (invariant: Invariant, value: string | undefined): Promise<void> => {
      checks.rates.onStimulus();
      keys.put({ [key]: value });
      await this.#converge(invariant, CHANGE_MS);
    };
    const expectHeld = async (invariant: Invariant, cause: () => void | Promise<void>): Promise<void> => {
      const { text } = file;
      await cause();
      await sleep(clock, CHANGE_MS);
      const status = (await checks.status.ask(await this.#daemon())).find((one) => one.dest === dest);
      const isHeld = file.text === text && status !== undefined && codeOf(status) === 'KeysMissing';
      this.#world.check(invariant, isHeld, `${dest} is ${file.text}`);
    };

    const follows = 'a file follows its keys, also to an empty list';
    edit(`${key}*`);
    await this.#converge(follows, CHANGE_MS);
    await put(follows, undefined);
    await put(follows, String(keys.revision + 1));

    const lost = 'a file whose keys are all lost is kept until the first key';
    await expectHeld(lost, async () => {
      keys.setReachable(false);
      keys.hasLostHistory = true;
      await host.restart(10_000);
      keys.put({ [key]: undefined });
      keys.setReachable(true);
    });
    keys.hasLostHistory = false;
    await put(lost, String(keys.revision + 1));

    const edited = 'an edit that exchanges a list for an empty one is held until the old keys are gone';
    await expectHeld(edited, () => edit(`${key}/typo/*`));
    await put(edited, undefined);
    edit();
    await put('a change is applied', String(keys.revision + 1));
  }

  /** A restore changes keys, and removes or brings back items. The next recovery of the hooks shows that they get a gap. */
  async #restoreStore(): Promise<void> {
    const { host, hooks, keys, clock, checks, destinations, totals } = this.#world;
    const work = () => this.#work() + (totals['runs of hooks'] ?? 0);
    await sleep(clock, CHANGE_MS);
    const before = work();
    const value = String(keys.revision + 1);
    const files = destinations.filter(({ key }) => keys.value(key)?.includes(':') !== true);
    checks.rates.onStimulus();
    keys.restore(
      Object.fromEntries([
        ...files.map(({ key, isItem }) => [key, isItem && this.#dice.chance(0.3) ? undefined : value]),
        ...(hooks?.checks ?? []).map(({ hook }) => [`${hook.directory}/1`, value]),
      ]),
    );
    if (this.#dice.chance(0.5)) await host.restart(10_000);
    await sleep(clock, SCAN_MS + CHANGE_MS);
    const { process, session } = await this.#daemon();
    const status = await process.request('status', () => session.status());
    const codes = [...status.resources, ...status.hooks].map((one) => one.status?.reason?.code);
    const invariant = 'nothing happens after a restore until it is accepted';
    this.#world.check(invariant, work() === before, 'a file was written or reloaded, or a hook has run');
    this.#world.check(
      invariant,
      codes.every((code) => code === 'SourceChanged'),
      codes.join(' '),
    );
    for (const check of hooks?.checks ?? []) check.onDaemon();
    await host.operate('accept all', (running) => running.accept(undefined));
    await this.#converge('an accepted restore is applied', CHANGE_MS);
  }

  /** A service rejects a change. Then it is stopped, confetd is restarted, and the service is started, as at a boot. */
  async #bootAfterRejection(): Promise<void> {
    const { services, keys, host, clock, checks } = this.#world;
    const pairs = services.flatMap((service) =>
      service
        .files()
        .filter(({ key }) => keys.value(key)?.includes(':') === false)
        .map((file) => [service, file] as const),
    );
    if (pairs.length === 0) return;
    const [service, file] = this.#dice.pick(pairs);
    const putBadValue = (): void => {
      checks.rates.onStimulus();
      keys.put({ [file.key]: `${keys.revision + 1}!load` });
    };
    const invariant = 'a service starts after it has rejected a change';
    const good = file.text;
    putBadValue();
    await sleep(clock, CHANGE_MS);
    service.stop();
    if (this.#dice.chance(0.5)) putBadValue();
    await host.restart(10_000);
    await this.#daemon();
    await sleep(clock, CHANGE_MS);
    const status = (await checks.status.ask(await this.#daemon())).find(({ dest }) => dest === file.dest);
    const isKept = file.text === good && status !== undefined && codeOf(status) === 'ServiceRejected';
    this.#world.check(invariant, isKept, `${file.dest} is ${file.text}`);
    service.start();
    this.#world.check(invariant, service.state === 'running', `${service.name} is ${service.state}`);
    await sleep(clock, this.#dice.pick([1, CHANGE_MS]));
    await this.#correct(file);
  }

  #work(): number {
    const { totals } = this.#world;
    return (totals['files written'] ?? 0) + (totals.reloads ?? 0);
  }

  /** A clean restart changes and reloads nothing, and removes what earlier processes have staged. */
  async #restart(): Promise<void> {
    const { host, disk, clock, destinations, keys } = this.#world;
    // See "Limits" in life-of-a-file.md: a touched file can cost one reload.
    if (destinations.some(({ editedAtMs, writtenAtMs }) => editedAtMs >= writtenAtMs)) {
      const work = this.#work();
      await host.restart(10_000);
      await this.#converge('a restart changes nothing', CHANGE_MS);
      if (this.#work() > work) this.#world.exempt('a doubt costs one reload');
    }
    const before = this.#work();
    // A start may remove the files of deleted items that the previous process has lost track of.
    const hasLeftovers = destinations.some(
      ({ key, text }) => text !== undefined && keys.value(key) === undefined,
    );
    await host.restart(10_000);
    await sleep(clock, CHANGE_MS);
    await this.#converge('a restart changes nothing', CHANGE_MS);
    const daemon = await this.#daemon();
    this.#world.check(
      'a restart changes nothing',
      this.#work() === before,
      'a file was written or reloaded',
      { 'the file of a deleted item may stay': hasLeftovers },
    );
    for (const { dest } of daemon.session.renderer.status().resources) {
      const staged = disk.list(dirname(dest)).filter((name) => name.startsWith(`.${basename(dest)}.`));
      this.#world.check('staged files are removed', staged.length === 0, staged.join(' '));
    }
  }

  /** Returns the files that are only excused. */
  async #change(
    invariant: Invariant,
    values: Readonly<Record<string, string | undefined>>,
    isExcused?: (file: ResourceStatus) => boolean,
  ): Promise<readonly ResourceStatus[]> {
    const { keys, checks } = this.#world;
    const daemon = await this.#daemon();
    const prediction = await checks.predictions.ask(daemon, values);
    checks.rates.onStimulus();
    const [response, left] = await Promise.all([
      checks.waits.wait(daemon, keys.put(values)),
      this.#converge(invariant, CHANGE_MS, isExcused),
    ]);
    checks.predictions.compare(prediction, response);
    return left;
  }

  /** Waits until each file is up to date and loaded, or excused. Returns those that are only excused. */
  async #converge(
    invariant: Invariant,
    limitMs: number,
    isExcused: (file: ResourceStatus, all: readonly ResourceStatus[]) => boolean = () => false,
  ): Promise<readonly ResourceStatus[]> {
    const { clock, checks, destinations, keys } = this.#world;
    const daemon = await this.#daemon();
    for (let waitedMs = 0; ;) {
      const stepMs = Math.min(Math.max(waitedMs, 1_000), limitMs - waitedMs);
      await sleep(clock, stepMs);
      waitedMs += stepMs;
      const all = await checks.status.ask(daemon);
      const { sourceRevision, configErrors } = daemon.session.renderer.status();
      const left = all.filter(({ status }) => stateName(status) !== 'up_to_date');
      const lacks = destinations.flatMap((file) =>
        left.some(({ dest }) => dest === file.dest) ? [] : this.#lackOf(file),
      );
      const problems = [
        ...(sourceRevision < keys.revision && all.length > 0 ? ['the renderer is behind the keys'] : []),
        ...configErrors,
        ...left.filter((file) => !isExcused(file, all)).map(describeStatus),
        ...lacks.flatMap(({ detail, exemption }) => (exemption === undefined ? detail : [])),
        ...[...daemon.slots.held].map((rollout) => `the slot of ${rollout} isn't released`),
      ];
      if (problems.length > 0 && waitedMs < limitMs) continue;
      this.#world.check(invariant, problems.length === 0, problems.join('; '));
      for (const { exemption } of lacks) if (exemption !== undefined) this.#world.exempt(exemption);
      return problems.length === 0 ? left : [];
    }
  }

  /** What is missing for a file to be applied, judged without asking the renderer. */
  #lackOf(file: ManagedFile): readonly { readonly detail: string; readonly exemption?: Exemption }[] {
    const { keys, templates } = this.#world;
    const { dest, text, loaded, treatment } = file;
    if (file.isMoving) return [{ detail: `${dest} doesn't get its new configuration` }];
    if (treatment === undefined) return [];
    const isCurrent = text === undefined || parse(text)?.version === templates.get(file.name);
    const isInPlace = isCurrent && file.revisionsOf(text, keys.revision).length > 0;
    if (isInPlace && loaded === text) return [];
    const detail = `${dest} is ${text}, and ${loaded} is loaded`;
    // confetd doesn't remove what somebody else has written.
    if (file.isForeign && keys.value(file.key) === undefined)
      return [{ detail, exemption: 'the file of a deleted item may stay' }];
    if (isInPlace && file.believed.has(text))
      return [{ detail, exemption: "confetd can't see what is loaded" }];
    if (isInPlace && file.isUnproven)
      return [{ detail, exemption: 'a true warning says that the file may not be loaded' }];
    return [{ detail }];
  }

  async #daemon(): Promise<Daemon> {
    const { host, clock } = this.#world;
    while (host.daemon?.session.renderer.status().filesKnown !== true) await sleep(clock, 1_000);
    return host.daemon;
  }
}

/** Beside a crash of its service, the file's own reason is listed as a warning. */
function awaitsAcceptance({ status }: ResourceStatus): boolean {
  const reasons = [status?.reason, ...(status?.warnings ?? [])];
  return reasons.some((reason) => reason?.code === 'Modified' || reason?.code === 'NotPruned');
}

function isGrouped({ treatment }: ManagedFile): boolean {
  return treatment?.file.isGrouped === true;
}

function isMovable(treatment: ManagedFile['treatment']): boolean {
  return treatment?.file.role === 'other' || treatment?.file.role === 'items';
}
