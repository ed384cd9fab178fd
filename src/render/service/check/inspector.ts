import type { Host, ProcessInfo } from '../host.js';
import { isSamePidFile } from '../process/systemd.js';
import type { CheckContext, ServiceSpec } from '../types.js';
import { contextOfProcess, contextOfUnit } from './context.js';
import { readUnitSettings, type UnitSettings } from './unit-settings.js';

/** The checks of one change share a query to systemd, but a unit that was edited counts for the next change. */
const UNIT_SETTINGS_TTL_MS = 250;

/** Finds out how one service is started: by its unit, or else by its running process. */
export class StartInspector {
  readonly #host: Host;
  #cached:
    | { readonly name: string; readonly settings: Promise<UnitSettings | undefined>; expiresAtMs: number }
    | undefined;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Resolves with undefined if the service has no unit on this host. */
  async unit({ unit: name, pidFile, isUnitAssumed }: ServiceSpec): Promise<UnitSettings | undefined> {
    if (name === undefined || !(await this.#host.hasSystemd())) return undefined;
    const unit = await this.#query(name);
    const isOfOtherInstance =
      isUnitAssumed === true &&
      unit?.pidFile !== undefined &&
      pidFile !== undefined &&
      !isSamePidFile(unit.pidFile, pidFile);
    return isOfOtherInstance ? undefined : unit;
  }

  /** `main` is the main process, if the service is running. Rejects like `Service.checkContext`. */
  async context(spec: ServiceSpec, user: string, main: ProcessInfo | undefined): Promise<CheckContext> {
    const unit = await this.unit(spec);
    if (unit !== undefined) return contextOfUnit(spec, user, unit, this.#host);
    return contextOfProcess(spec, user, main && (await this.#host.processes.start(main.pid)), this.#host);
  }

  async #query(name: string): Promise<UnitSettings | undefined> {
    const { clock } = this.#host;
    if (this.#cached?.name === name && clock.monotonicMs() < this.#cached.expiresAtMs)
      return this.#cached.settings;
    const query = {
      name,
      settings: readUnitSettings(name, this.#host),
      expiresAtMs: Number.POSITIVE_INFINITY,
    };
    this.#cached = query;
    const settings = await query.settings;
    query.expiresAtMs = clock.monotonicMs() + UNIT_SETTINGS_TTL_MS;
    return settings;
  }
}
