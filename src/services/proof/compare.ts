import { backoffMs, mapConcurrently, messageOf } from '../../lib/index.ts';
import { sleep, withDeadline } from '../../lib/io/index.ts';
import {
  type CommandResult,
  type CommandSpec,
  describeExit,
  hasPreviousPlaceholder,
  substitutePrevious,
} from '../../lib/subprocess/index.ts';
import { oneLine, truncated } from '../../lib/text/index.ts';
import type { CommandAccount, StartInspector } from '../check/inspector.ts';
import { runForFiles } from '../check/run.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import type { CheckContext, ServiceSpec } from '../types.ts';

const MAX_CONCURRENT = 8;
const RETRY = { initialMs: 50, maxMs: 1_000 };
const MAX_DETAIL_LENGTH = 500;
const EXIT_DIFFERENT = 1;

export interface ComparedService {
  readonly spec: ServiceSpec;
  readonly os: OperatingSystem;
  readonly inspector: StartInspector;
  /** Undefined for a unit without a process. */
  readonly main: ProcessInfo | undefined;
}

/** Asks a service whether it runs with one file. */
export interface ComparisonRequest extends CommandAccount {
  readonly command: CommandSpec;
  readonly dest: string;
  /** The versions that the service may still have something of. The command is run for each. */
  readonly previous: readonly Buffer[];
  /** For how long it is asked again while there is a difference. */
  readonly retryForMs: number;
}

export interface Comparison {
  readonly state: 'same' | 'different' | 'unknown';
  /** What differs, or why that can't be determined. It quotes the service or the file. */
  readonly detail: string;
}

/** Runs `compare_cmd`, and returns the answers by destination. All commands together get the timeout of a reload beyond their retries. */
export function compareFiles(
  requests: readonly ComparisonRequest[],
  { spec, os, inspector, main }: ComparedService,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, Comparison>> {
  const { clock } = os;
  const timeoutMs = spec.reloadTimeoutMs;
  // A change may have thousands of files, but few accounts.
  const contexts = new Map<string, Promise<CheckContext>>();
  const contextOf = ({ checkUser, asService }: ComparisonRequest): Promise<CheckContext> => {
    const key = JSON.stringify([checkUser, asService]);
    return contexts.getOrInsertComputed(key, () =>
      inspector.commandContext(spec, main, { checkUser, asService }),
    );
  };
  const startMs = clock.monotonicMs();
  const limitMs = timeoutMs + requests.reduce((longest, { retryForMs }) => Math.max(longest, retryForMs), 0);
  return withDeadline(clock, limitMs, signal, async (deadline) => {
    const answers = await mapConcurrently(requests, MAX_CONCURRENT, async (request) => {
      for (let attempt = 0; ; attempt++) {
        const answer = await contextOf(request)
          .then((context) => ask(request, context, os, { timeoutMs, signal: deadline }))
          .catch((error: unknown): Comparison => ({ state: 'unknown', detail: messageOf(error) }));
        const remainingMs = startMs + request.retryForMs - clock.monotonicMs();
        if (answer.state !== 'different' || remainingMs <= 0) return [request.dest, answer] as const;
        await sleep(clock, Math.min(backoffMs(attempt, RETRY), remainingMs), deadline);
      }
    });
    return new Map(answers);
  });
}

async function ask(
  { command, dest, previous }: ComparisonRequest,
  context: CheckContext,
  os: OperatingSystem,
  limits: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<Comparison> {
  if (limits.signal.aborted) return { state: 'unknown', detail: 'no time was left to run it' };
  const run = (spec: CommandSpec) =>
    runForFiles(os.run, spec, { dests: [dest], revision: 0, context }, limits);
  if (!hasPreviousPlaceholder(command)) return comparisonOf(await run(command));
  for (const content of previous.length === 0 ? [Buffer.alloc(0)] : previous) {
    const answer = comparisonOf(
      await os.files.withPrivateCopy(content, context.credentials, (path) =>
        run(substitutePrevious(command, path)),
      ),
    );
    if (answer.state !== 'same') return answer;
  }
  return { state: 'same', detail: '' };
}

function comparisonOf({ ok, exit, output }: CommandResult): Comparison {
  if (ok) return { state: 'same', detail: '' };
  const detail = truncated(oneLine(output.trim()), MAX_DETAIL_LENGTH) || describeExit(exit);
  return { state: exit.type === 'exited' && exit.code === EXIT_DIFFERENT ? 'different' : 'unknown', detail };
}
