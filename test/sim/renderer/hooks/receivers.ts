import type { SendHttp } from '../../../../src/lib/io/http.ts';
import type { Exit } from '../../../../src/lib/subprocess/exit.ts';
import type { RunCommand } from '../../../../src/lib/subprocess/types.ts';
import type { HookCheck, Received, ReceivedEvent } from '../check/hook-check.ts';
import type { Process } from '../process.ts';
import type { World } from '../world.ts';

type Outcome = 'succeeded' | 'failed' | 'refused' | 'timedOut' | 'cancelled';
type Posted = ReceivedEvent | { readonly type: 'gap'; readonly revision: number };

/** The command and the server behind the hooks of one process. They see only what real ones would. */
export function receivers(
  world: World,
  process: Process,
  checks: { readonly command: HookCheck; readonly webhook: HookCheck },
): { readonly run: RunCommand; readonly send: SendHttp } {
  const dice = world.fork();

  async function perform(check: HookCheck, input: Received, timeoutMs: number, signal?: AbortSignal) {
    await process.delay(dice.duration(1, 500), signal);
    const { fault } = check.hook;
    const works = fault === undefined || (['flaky', 'hanging'].includes(fault) && dice.chance(0.5));
    await process.effect(() => works && signal?.aborted !== true && check.onProcessed(input));
    await process.delay(fault === 'hanging' ? timeoutMs : dice.duration(1, 500), signal);
    return process.effect((): Outcome => {
      if (signal?.aborted === true) return 'cancelled';
      if (fault === 'hanging') return 'timedOut';
      if (fault === 'refusing') return 'refused';
      return works ? 'succeeded' : 'failed';
    });
  }

  function receive(check: HookCheck, input: Received, timeoutMs: number, signal?: AbortSignal) {
    const { kind } = check.hook;
    return process.call(`the ${kind} of a hook`, async () => {
      world.checks.rates.onAttempt(`${kind} for ${JSON.stringify(input.events[0])}`);
      const end = check.beginRun(input);
      const outcome = await perform(check, input, timeoutMs, signal);
      world.trace.add(kind, outcome);
      world.count(outcome === 'succeeded' ? 'runs of hooks' : 'failed runs of hooks');
      end(outcome === 'succeeded');
      return outcome;
    });
  }

  return {
    async run(_command, { input = '', env = {}, timeoutMs, signal }) {
      const events = Array.from(input, (line) => JSON.parse(String(line)) as ReceivedEvent);
      const gapRevision = env.CONFETD_GAP === undefined ? undefined : Number(env.CONFETD_REVISION);
      const outcome = await receive(checks.command, { events, gapRevision }, timeoutMs, signal);
      const ok = outcome === 'succeeded';
      const exits: Partial<Record<Outcome, Exit>> = {
        cancelled: { type: 'cancelled' },
        timedOut: { type: 'timedOut', timeoutMs },
      };
      return { ok, exit: exits[outcome] ?? { type: 'exited', code: ok ? 0 : 1 }, output: '', durationMs: 1 };
    },

    async send({ body = '', timeoutMs }, signal) {
      const posted = [JSON.parse(body) as Posted | Posted[]].flat();
      const events = posted.filter((one) => one.type !== 'gap');
      const gapRevision = posted.find((one) => one.type === 'gap')?.revision;
      const outcome = await receive(checks.webhook, { events, gapRevision }, timeoutMs, signal);
      if (outcome === 'cancelled') throw new Error('the request was aborted');
      if (outcome === 'timedOut') return undefined;
      return { status: { succeeded: 204, failed: 503, refused: 400 }[outcome], headers: {}, text: '' };
    },
  };
}
