import { maskCredentials } from '../../lib/credentials/index.ts';
import { messageOf } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import { type CommandSpec, describeExit, type RunCommand } from '../../lib/subprocess/index.ts';
import { isSecretPair, isSecretValue, shellOperand } from '../../lib/text/index.ts';
import { CHANGE_VARIABLES, type Hook, isWebhook, needsKeyVariable } from '../confdir/index.ts';
import { explain } from '../model/index.ts';
import { batchEnvironment, type HookInput, hookEnvironment, toJsonLines } from './input.ts';
import { mayShareKeys } from './keys.ts';
import { changesOf, shownKey, situationOf } from './reasons.ts';
import type { HookRun, RunResult } from './report.ts';
import { WebhookClient, type WebhookDeps } from './webhook.ts';

/** The error is usually at the end of a command's output. */
const MAX_OUTPUT_LENGTH = 2_000;

/** A variable that the daemon has inherited must not pass for a fact about the change. */
const UNSET = Object.fromEntries([...CHANGE_VARIABLES, 'CONFETD_GAP'].map((name) => [name, undefined]));

export interface ExecutorDeps extends WebhookDeps {
  readonly run: RunCommand;
  readonly log: Log;
  /** The keys that sensitive files may read. */
  readonly sensitiveSubtrees: () => readonly string[];
}

/** Carries out the runs of one hook, be they commands or requests, and keeps the record of them. */
export class Executor {
  readonly #deps: ExecutorDeps;
  readonly #hasSecrets: () => boolean;
  readonly #webhook: WebhookClient;
  readonly #totals = { runs: 0, failures: 0 };
  #last: { readonly run: HookRun; readonly output: string } | undefined;

  /** `hasSecrets` says whether any key of the hook looks like a secret. */
  constructor(deps: ExecutorDeps, hasSecrets: () => boolean) {
    this.#hasSecrets = hasSecrets;
    this.#deps = deps;
    this.#webhook = new WebhookClient(deps);
  }

  get totals(): { readonly runs: number; readonly failures: number } {
    return { ...this.#totals };
  }

  get lastRun(): HookRun | undefined {
    return this.#last?.run;
  }

  /** The output of the last run, even if the hook is sensitive. */
  get revealedOutput(): string {
    return this.#last?.output ?? '';
  }

  /**
   * `origin` is that of the source, if it has a history. Resolves with undefined if the signal has ended the run, which
   * is neither a success nor a failure. Never rejects: any error is a failed run, so that its events are kept. With
   * an `obstacle`, the run fails for that reason, without being started.
   */
  async execute(
    hook: Hook,
    input: HookInput,
    origin: string | undefined,
    signal: AbortSignal,
    obstacle?: string,
  ): Promise<HookRun | undefined> {
    const { target, sensitive } = hook;
    const result =
      obstacle !== undefined
        ? notStarted(obstacle)
        : await (isWebhook(target)
            ? this.#webhook.post(hook, target, input, origin, signal)
            : this.#runCommand(hook, target, input, signal));
    // A run that has succeeded just before the signal still counts, or its events would be delivered twice.
    if (result.is !== 'succeeded' && signal.aborted) return undefined;
    const output = maskCredentials(result.output).trim().slice(-MAX_OUTPUT_LENGTH);
    const { revision, count, gap } = input;
    const redacted = `[redacted: see confetctl why --reveal ${shellOperand(hook.name)}]`;
    const isHidden = output !== '' && (sensitive ?? this.#mayPrintSecrets(hook, input));
    const shown = { ...result, output: isHidden ? redacted : output };
    const run = {
      result: shown,
      at: this.#deps.clock.wallMs(),
      revision,
      count,
      gap,
      changes: changesOf(hook, input, count),
    };
    this.#last = { run, output };
    this.#totals.runs++;
    if (result.is === 'failed' || result.is === 'refused') this.#totals.failures++;
    this.#log(hook, run);
    return run;
  }

  /** A command may read and print any of its keys, whatever the events of this run are. An event also has the old value. */
  #mayPrintSecrets(hook: Hook, { events }: HookInput): boolean {
    return (
      this.#hasSecrets() ||
      events.some((event) => isSecretPair(event) || isSecretValue(event.previous)) ||
      this.#deps.sensitiveSubtrees().some((subtree) => mayShareKeys(hook, subtree))
    );
  }

  async #runCommand(
    { timeoutMs, batch, onGap }: Hook,
    command: CommandSpec,
    input: HookInput,
    signal: AbortSignal,
  ): Promise<RunResult> {
    try {
      const env = batch ? batchEnvironment(input) : hookEnvironment(input);
      if (env.CONFETD_KEY === undefined && needsKeyVariable(command, { onGap }))
        return notStarted(
          "the key has a NUL, isn't UTF-8 or is longer than 64 KiB, so CONFETD_KEY can't be set",
        );
      const options = { timeoutMs, env: { ...UNSET, ...env }, input: toJsonLines(input), signal };
      const { ok, exit, output, durationMs } = await this.#deps.run(command, options);
      const isComplete = batch || (env.CONFETD_KEY !== undefined && env.CONFETD_VALUE !== undefined);
      const omitted = isComplete ? undefined : input.events[0]?.key;
      return {
        is: ok ? 'succeeded' : 'failed',
        outcome: describeExit(exit),
        exit,
        isUnfinished: exit.type === 'timedOut',
        output,
        durationMs,
        omitted,
      };
    } catch (error) {
      return notStarted(messageOf(error));
    }
  }

  /** A failure is logged by the worker, which knows the backlog. */
  #log({ name }: Hook, run: HookRun): void {
    const { result, revision } = run;
    const { log } = this.#deps;
    const { is, output, omitted } = result;
    if (omitted !== undefined)
      log.warn(
        { hook: name, revision },
        explain({ code: 'HookValueOmitted', keys: [shownKey(omitted)] }, situationOf(name)),
      );
    if (is === 'tooLarge')
      log.info(logFieldsOf(name, run), 'a batch is too large for its receiver, and is divided');
    if (is === 'succeeded')
      log.info({ ...logFieldsOf(name, run), ...(output !== '' && { output }) }, 'hook ran');
  }
}

function notStarted(error: string): RunResult {
  const exit = { type: 'notStarted', program: 'the hook', error } as const;
  return { is: 'failed', outcome: describeExit(exit), exit, output: '', durationMs: 0 };
}

export function logFieldsOf(hook: string, { revision, count, result }: HookRun) {
  return { hook, revision, count, outcome: result.outcome, ms: Math.round(result.durationMs) };
}
