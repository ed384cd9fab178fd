import type { ProgramConfig } from './confd.ts';
import { fitTogether, hasDefect, parse } from './content.ts';
import type { ManagedFile, Text } from './managed-file.ts';
import type { World } from './world.ts';

/**
 * - `failing`: its checks and its verification fail, whatever the files are.
 * - `rejecting`: so do its reloads.
 * - `hanging`: its commands and reloads run into their timeouts.
 * - `unreachable`: it can't be notified.
 * - `blind`: nothing shows whether a service has loaded its files.
 * - `ignoring`: a running service with a `compare_cmd` accepts reloads, but keeps the files that it has.
 */
export const PROGRAM_FAULTS = [
  'failing',
  'rejecting',
  'hanging',
  'unreachable',
  'blind',
  'ignoring',
] as const;

/** The contents that a program has read. */
export type Contents = ReadonlyMap<ManagedFile, Text>;

/** Something that reads files, such as what a `reload_cmd` reloads. It outlives confetd. `service.ts` adds processes. */
export class Program {
  readonly name: string;
  readonly kind: ProgramConfig['kind'];
  /** Only a service is ever anything but running. */
  state: 'running' | 'stopped' | 'crashed' = 'running';
  stateSinceMs = Number.NEGATIVE_INFINITY;
  fault: (typeof PROGRAM_FAULTS)[number] | undefined;
  /** The value in a file of its configuration that confetd doesn't manage. No other file may have it too. */
  leftover: string | undefined;
  /** When somebody else last had it load its files. */
  loadedByHandAtMs = Number.NEGATIVE_INFINITY;
  protected readonly world: World;
  /** Whether its verification notices files that don't fit together. If not, only its reload does. */
  readonly #verifiesFit: boolean;

  constructor(world: World, { name, kind }: ProgramConfig) {
    this.world = world;
    this.name = name;
    this.kind = kind;
    this.#verifiesFit = world.fork().chance(0.6);
  }

  /** The files that it reads. One that is moving between programs counts only if confetd names it. */
  files(named: readonly string[] = []): readonly ManagedFile[] {
    return this.world.destinations.filter(({ dest, isMoving, treatment }) =>
      isMoving ? named.includes(dest) : treatment?.program.name === this.name,
    );
  }

  verifies(texts: readonly Text[]): boolean {
    return (
      !texts.some((text) => hasDefect(text, '!check', '!verify') || this.isDuplicate(text)) &&
      (!this.#verifiesFit || fitTogether(texts))
    );
  }

  isDuplicate(text: Text): boolean {
    return this.leftover !== undefined && parse(text)?.own === this.leftover;
  }

  /** What its `reload_cmd` does. Returns whether it has accepted its files. */
  reloadByCommand(named: readonly string[]): boolean {
    return this.#reload(this.read(named), false);
  }

  /** Starts it without confetd: by hand, or when the host boots. */
  start(): void {
    this.beforeLoadByHand();
    this.#reload(this.read(), true);
  }

  startByHand(): void {
    if (this.state !== 'running') this.start();
  }

  restartByHand(): void {
    if (this.kind !== 'none' && this.state !== 'stopped') this.start();
  }

  /** Only a service takes time to start. */
  restartSlowly(): void {
    this.restartByHand();
  }

  /** Only a service has a port that another process could share. */
  startSecondInstance(): void {}

  /** As a log rotation does. */
  reloadByHand(): void {
    this.restartByHand();
  }

  /** Whether its processes show that it can't have read the file as it is. */
  isOlderThan(_file: ManagedFile): boolean {
    return false;
  }

  protected read(named: readonly string[] = []): Contents {
    return new Map(this.files(named).map((file) => [file, file.text]));
  }

  protected isValid(texts: readonly Text[]): boolean {
    return (
      fitTogether(texts) &&
      !texts.some((text) => hasDefect(text, '!check', '!load') || this.isDuplicate(text))
    );
  }

  protected accepts(contents: Contents): boolean {
    const texts = [...contents.values()];
    const isAccepted = this.isValid(texts) && this.fault !== 'rejecting';
    this.world.trace.add(this.name, `${isAccepted ? 'loads' : 'rejects'} ${texts.join(' | ')}`);
    return isAccepted;
  }

  /** `isHidden`: nothing shows confetd that this has happened. */
  protected load(contents: Contents, isHidden: boolean): void {
    if ([...contents].some(([{ loaded }, text]) => text !== loaded)) this.world.checks.rejections.onInput();
    for (const [file, text] of contents) file.load(text, isHidden);
  }

  protected beforeLoadByHand(): void {
    const { trace, checks, clock } = this.world;
    trace.add(this.name, 'gets a signal from somebody else');
    this.loadedByHandAtMs = clock.monotonicMs();
    checks.rates.onStimulus();
    checks.reloads.beforeLoadByHand(this);
  }

  #reload(contents: Contents, isHidden: boolean): boolean {
    const isAccepted = this.accepts(contents);
    if (isAccepted) this.load(contents, isHidden);
    return isAccepted;
  }
}
