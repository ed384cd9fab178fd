import type { OperatingSystem, ProcessInfo, ProcessStart } from '../os/operating-system.ts';
import { isSamePidFile } from '../process/systemd.ts';
import type { CheckContext, ServiceSpec } from '../types.ts';
import { contextOfProcess, contextOfUnit, isTrusted, privilegedContext, UNIT_USER } from './context.ts';
import { readUnitSettings, type UnitSettings } from './unit-settings.ts';

/** The checks of one change share a query to systemd, but a unit that was changed counts for the next change. */
const UNIT_SETTINGS_TTL_MS = 250;

export interface CommandAccount {
  readonly checkUser?: string | undefined;
  readonly asService?: boolean | undefined;
}

/**
 * Finds out how one service is started: by its unit, or else by its running process. Every command that parses its files
 * gets its context here, and isn't run if that fails.
 */
export class StartInspector {
  readonly #os: OperatingSystem;
  /** How the last main process was started. See {@link remember}. */
  #lastStart: ProcessStart | undefined;
  #cached:
    | { readonly name: string; readonly settings: Promise<UnitSettings | undefined>; expiresAtMs: number }
    | undefined;

  constructor(os: OperatingSystem) {
    this.#os = os;
  }

  /** Resolves with undefined if the service has no unit on this host. */
  async unit({ unit: name, pidFile, isUnitAssumed }: ServiceSpec): Promise<UnitSettings | undefined> {
    if (name === undefined || !(await this.#os.hasSystemd())) return undefined;
    const unit = await this.#query(name);
    const isOfOtherInstance =
      isUnitAssumed === true &&
      unit?.pidFile !== undefined &&
      pidFile !== undefined &&
      !isSamePidFile(unit.pidFile, pidFile);
    return isOfOtherInstance ? undefined : unit;
  }

  /** `main` is the main process, if the service is running. Rejects like `ConfigurationInspector.checkContext`. */
  async context(spec: ServiceSpec, user: string, main: ProcessInfo | undefined): Promise<CheckContext> {
    const unit = await this.unit(spec);
    if (unit !== undefined) return contextOfUnit(spec, user, unit, this.#os);
    return contextOfProcess(
      spec,
      user,
      main === undefined ? this.#lastStart : await this.remember(spec, main),
      this.#os,
    );
  }

  /** For a command of the recipe other than a check: see `ReloadCommand.asService`. Rejects like {@link context}. */
  async commandContext(
    spec: ServiceSpec,
    main: ProcessInfo | undefined,
    { checkUser = spec.checkUser ?? UNIT_USER, asService = true }: CommandAccount = {},
  ): Promise<CheckContext> {
    // Only checks take options from the service's command line.
    const context = { ...(await this.context(spec, checkUser, main)), args: [] };
    return asService ? context : privilegedContext(context);
  }

  /** The arguments of the last main process, if a command with this context may run them. */
  lastArguments({ credentials }: CheckContext): readonly string[] {
    const start = this.#lastStart;
    return start !== undefined && isTrusted(start, credentials, this.#os) ? start.argv : [];
  }

  /**
   * Reads how a main process was started, and keeps that for the time when it no longer runs. Without `check_args`, only
   * the account is kept: the variables of other daemons may hold state, such as inherited sockets.
   */
  async remember({ checkArgs = [] }: ServiceSpec, main: ProcessInfo): Promise<ProcessStart | undefined> {
    const start = await this.#os.processes.start(main.pid);
    // A process has no command line while it exits or re-executes itself.
    if (start === undefined || (start.commandLine === '' && this.#lastStart?.uid === start.uid)) return start;
    this.#lastStart =
      checkArgs.length > 0 ? start : { ...start, environment: [], commandLine: '', argv: [], directory: '/' };
    return start;
  }

  async #query(name: string): Promise<UnitSettings | undefined> {
    const { clock } = this.#os;
    if (this.#cached?.name === name && clock.monotonicMs() < this.#cached.expiresAtMs)
      return this.#cached.settings;
    const query = {
      name,
      settings: readUnitSettings(name, this.#os),
      expiresAtMs: Number.POSITIVE_INFINITY,
    };
    this.#cached = query;
    return query.settings.finally(() => {
      query.expiresAtMs = clock.monotonicMs() + UNIT_SETTINGS_TTL_MS;
    });
  }
}
