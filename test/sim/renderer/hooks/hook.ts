import type { Hook } from '../../../../src/render/confdir/types.ts';
import { parseToml } from '../confd.ts';
import type { Dice } from '../dice.ts';

export const HOOK_COMMAND = 'notify';

/** Entries of `keys`, and the keys that they select. */
const SELECTIONS: readonly (readonly [readonly string[], RegExp])[] = [
  [[], /^$/],
  [['/files'], /^\/files\//],
  [['/sites', '/shared'], /^\/(sites\/|shared$)/],
  [['/files', '/sites', '/shared'], /^\/(files\/|sites\/|shared$)/],
  [['/files/?', '/sites/s[12]'], /^\/(files\/.|sites\/s[12])$/],
];

/** `refusing`: a webhook is answered with 400. `hanging`: it may process its input, but doesn't answer. */
export const RECEIVER_FAULTS = ['failing', 'flaky', 'hanging', 'refusing'] as const;

/** One `[[hook]]`, and the state of its command or of the receiver of its requests. */
export class SimulatedHook {
  readonly kind: 'command' | 'webhook';
  /** A directory that only this hook reads. */
  readonly directory: string;
  readonly afterFiles: boolean;
  readonly runsOnUnchanged: boolean;
  readonly runsOnStart: boolean;
  readonly minEntries: number | undefined;
  fault: (typeof RECEIVER_FAULTS)[number] | undefined;
  readonly #selection: (typeof SELECTIONS)[number];
  readonly #runsOnGap: boolean;
  #hasHadBatches = false;
  #definition: Hook;

  constructor(kind: SimulatedHook['kind'], dice: Dice) {
    this.kind = kind;
    this.directory = `/jobs/${kind}`;
    this.afterFiles = dice.chance(0.4);
    this.runsOnUnchanged = dice.chance(0.3);
    this.runsOnStart = kind === 'command' && !this.afterFiles && dice.chance(0.6);
    this.#runsOnGap = dice.chance(0.5);
    this.minEntries = dice.pick([undefined, undefined, undefined, 0, 2, 4]);
    this.#selection = dice.pick(SELECTIONS);
    this.#definition = this.#draw(dice);
  }

  get definition(): Hook {
    return this.#definition;
  }

  /** Whether any of its definitions has asked for gaps. A daemon may still have an earlier one. */
  get mayGetGaps(): boolean {
    return this.kind === 'webhook' || this.#runsOnGap || this.#hasHadBatches;
  }

  reads(key: string): boolean {
    return key.startsWith(`${this.directory}/`) || this.#selection[1].test(key);
  }

  /** Changes its name, and the settings that decide only when it runs. */
  edit(dice: Dice): void {
    this.#definition = this.#draw(dice);
  }

  #draw(dice: Dice): Hook {
    const batch = dice.chance(0.5);
    this.#hasHadBatches ||= batch;
    const lines = [
      '[[hook]]',
      this.kind === 'command' ? `command = "${HOOK_COMMAND}"` : 'url = "http://receiver.example/"',
      `keys = ${JSON.stringify([this.directory, ...this.#selection[0]])}`,
      `after_files = ${this.afterFiles}`,
      `on_unchanged = "${this.runsOnUnchanged ? 'run' : 'skip'}"`,
      `on_start = "${this.runsOnStart ? 'run' : 'skip'}"`,
      ...(this.minEntries === undefined ? [] : [`min_entries = ${this.minEntries}`]),
      ...(this.#runsOnGap ? ['on_gap = "run"'] : []),
      ...dice.pick([[], [`name = "${this.kind}-named"`]]),
      `batch = ${batch}`,
      `timeout = "${dice.pick(['2s', '60s'])}"`,
      ...dice.pick([[], [], ['debounce = "100ms"'], ['wait = { min = "1s", max = "5s" }']]),
    ];
    return parseToml(`${this.kind}${dice.below(2)}`, lines.join('\n')).hooks[0] as Hook;
  }
}
