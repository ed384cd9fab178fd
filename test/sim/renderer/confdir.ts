import {
  type ConfigDirectory,
  type Configuration,
  NO_DEFINITIONS,
  QUIET_PERIOD_MS,
} from '../../../src/render/confdir/index.ts';
import { type Confd, toConfiguration } from './confd.ts';
import type { Process } from './process.ts';
import type { World } from './world.ts';

type Listeners = Parameters<ConfigDirectory['watch']>[0];

/** The configuration directory as one daemon sees it. conf.d is always valid, so no earlier version of it is needed. */
export class SimulatedConfdir implements ConfigDirectory {
  lastRead: Confd | undefined;
  readonly #world: World;
  readonly #process: Process;
  #listeners: Listeners | undefined;

  constructor(world: World, process: Process) {
    this.#world = world;
    this.#process = process;
  }

  async digest(): Promise<string> {
    const { confd, templates, hooks, isConfdEmpty } = this.#world;
    return JSON.stringify([confd, [...templates], hooks?.edits, isConfdEmpty]);
  }

  async watch(listeners: Listeners) {
    this.#listeners = listeners;
    return {
      close: async () => {
        this.#listeners = undefined;
      },
    };
  }

  parseCopies() {
    return [];
  }

  async read(): Promise<Configuration> {
    await this.#process.delay();
    const { confd, hooks, isConfdEmpty } = this.#world;
    this.lastRead = isConfdEmpty ? undefined : confd;
    if (isConfdEmpty) return { ...NO_DEFINITIONS, problems: [], isEmpty: true };
    return { ...toConfiguration(confd), hooks: hooks?.definitions ?? [] };
  }

  notifyOfEdit(): void {
    const listeners = this.#listeners;
    if (listeners === undefined) return;
    listeners.onNotice?.();
    this.#process.clock.schedule(QUIET_PERIOD_MS, () => this.#listeners?.onChange());
  }
}
