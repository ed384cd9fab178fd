import { type Backoff, backoffMs, formatSeconds, messageOf } from '../../../lib/index.js';
import { sleep, unlessAborted, withDeadline } from '../../../lib/io/index.js';
import { type CommandSpec, commandTitle, describeExit } from '../../../lib/subprocess/index.js';
import type { OperatingSystem } from '../os/operating-system.js';
import type { Probe, ServiceChange, ServiceResult } from '../types.js';

const RETRY_BACKOFF: Backoff = { initialMs: 50, maxMs: 1_000 };
/**
 * Attempts of the probe before a change, which take about a second. If all of them fail, a failure after the change
 * isn't attributed to the new files.
 */
export const BASELINE_ATTEMPTS = 5;

type ProbeDeps = Pick<OperatingSystem, 'clock' | 'run' | 'http' | 'sockets'>;

export interface ProbeResult {
  readonly ok: boolean;
  /** Such as `http://127.0.0.1/health: 200`, or why a check has failed. */
  readonly text: string;
  /** The output of the probe's command. */
  readonly output: string;
}

type ProbeAttempt = (signal: AbortSignal) => Promise<ProbeResult>;

/**
 * Runs the checks of a health probe (HTTP, TCP, command) concurrently. A check that fails is retried until the probe's
 * timeout, up to `maxAttempts` attempts in all. Never rejects.
 */
export async function probe(
  spec: Probe,
  deps: ProbeDeps,
  signal: AbortSignal,
  maxAttempts = Number.POSITIVE_INFINITY,
): Promise<ProbeResult> {
  const { http, tcp, command, timeoutMs } = spec;
  const retry = async (
    target: string,
    attempt: ProbeAttempt,
    deadline: AbortSignal,
  ): Promise<ProbeResult> => {
    let last: ProbeResult = { ok: false, text: `no response within ${formatSeconds(timeoutMs)}`, output: '' };
    for (let count = 1; !deadline.aborted; count++) {
      const result = await unlessAborted(attempt(deadline).catch(failure), deadline);
      if (result === undefined) break;
      last = result;
      if (result.ok || count >= maxAttempts) break;
      await sleep(deps.clock, backoffMs(count - 1, RETRY_BACKOFF), deadline);
    }
    return { ...last, text: `${target}: ${last.text}` };
  };
  const results = await withDeadline(deps.clock, timeoutMs, signal, (deadline) =>
    Promise.all([
      ...(http === undefined ? [] : [retry(http, httpAttempt(http, timeoutMs, deps), deadline)]),
      ...(tcp === undefined ? [] : [retry(tcp, tcpAttempt(tcp, deps), deadline)]),
      ...(command === undefined
        ? []
        : [retry(commandTitle(command), commandAttempt(command, timeoutMs, deps), deadline)]),
    ]),
  );
  const failed = results.filter(({ ok }) => !ok);
  const reported = failed.length > 0 ? failed : results;
  return {
    ok: failed.length === 0,
    text: reported.map(({ text }) => text).join('; '),
    output: reported.map(({ output }) => output).join(''),
  };
}

/** Whether the probe has failed with the previous files. Before a rollback or a resumed change, it may have seen others. */
export function hasFailedBefore(change: ServiceChange, beforeSwap: ProbeResult | undefined): boolean {
  return change.purpose === 'change' && change.isResumed !== true && beforeSwap?.ok === false;
}

export interface ProbedChange {
  readonly change: Pick<ServiceChange, 'requiresProbe'>;
  /** See {@link hasFailedBefore}. */
  readonly hasProbeFailedBefore: boolean;
}

/**
 * Says what a probe means for the `result` of a reload, for every kind of service. A failure rejects the files, unless the
 * probe has already failed before the change.
 */
export function judgeByProbe(
  result: ServiceResult,
  { ok, text, output }: ProbeResult,
  { change, hasProbeFailedBefore }: ProbedChange,
): ServiceResult {
  if (ok) return result;
  if (hasProbeFailedBefore && change.requiresProbe !== true) {
    // The new files aren't the cause, but nothing shows that the service is healthy with them.
    const reason = `${result.reason}, but the probe fails as it did before: ${text}`;
    return { ...result, status: 'unverified', reason };
  }
  return {
    ...result,
    status: 'rejected',
    reason: `the probe failed: ${text}`,
    output: result.output + output,
    hasFailedProbe: true,
    ...(hasProbeFailedBefore && { mayHeal: true }),
  };
}

function failure(error: unknown): ProbeResult {
  return { ok: false, text: messageOf(error), output: '' };
}

function httpAttempt(url: string, timeoutMs: number, { http }: ProbeDeps): ProbeAttempt {
  return async (signal) => {
    const response = await http({ method: 'GET', url: new URL(url), timeoutMs, headersOnly: true }, signal);
    const status = response?.status ?? 0;
    return { ok: status >= 200 && status < 400, text: `status ${status}`, output: '' };
  };
}

function tcpAttempt(address: string, { sockets }: ProbeDeps): ProbeAttempt {
  return async (signal) => {
    const [, bracketed, host = bracketed, port] = /^(?:\[(.*)\]|(.*)):(\d+)$/.exec(address) ?? [];
    if (port === undefined) throw new Error('expected HOST:PORT');
    await sockets.connect(host || 'localhost', Number(port), signal);
    return { ok: true, text: 'accepts connections', output: '' };
  };
}

function commandAttempt(command: CommandSpec, timeoutMs: number, deps: ProbeDeps): ProbeAttempt {
  return async (signal) => {
    const { ok, exit, output } = await deps.run(command, { timeoutMs, signal });
    return { ok, text: describeExit(exit), output };
  };
}
