import { messageOf } from '../../lib/index.js';
import { sleep, unlessAborted, withDeadline } from '../../lib/io/index.js';
import type { CommandSpec } from '../../lib/subprocess/index.js';
import { commandTitle } from '../../lib/subprocess/index.js';
import type { Host } from './host.js';
import { seconds } from './poll.js';
import type { Probe } from './types.js';

const FIRST_REST_MS = 50;
const MAX_REST_MS = 1_000;

export type ProbePorts = Pick<Host, 'clock' | 'run' | 'http' | 'sockets'>;

export interface ProbeResult {
  readonly ok: boolean;
  /** Such as `http://127.0.0.1/health: 200`, or why a part has failed. */
  readonly text: string;
  /** What the command has printed. */
  readonly output: string;
}

/** One attempt. */
type Attempt = (signal: AbortSignal) => Promise<ProbeResult>;

/**
 * Whether a service answers. Never rejects, and ends within the time limit of the probe. What fails is attempted again
 * until then, but no more than `attempts` times.
 */
export async function probe(
  spec: Probe,
  ports: ProbePorts,
  signal: AbortSignal,
  attempts = Number.POSITIVE_INFINITY,
): Promise<ProbeResult> {
  const { http, tcp, command, timeoutMs } = spec;
  /** Repeats an attempt until it succeeds or the time is up. */
  const untilOk = async (target: string, attempt: Attempt, limit: AbortSignal): Promise<ProbeResult> => {
    let last: ProbeResult = { ok: false, text: `no answer within ${seconds(timeoutMs)}`, output: '' };
    let restMs = FIRST_REST_MS;
    for (let count = 1; !limit.aborted; count++) {
      const result = await unlessAborted(attempt(limit).catch(failure), limit);
      if (result === undefined) break;
      last = result;
      if (result.ok || count >= attempts) break;
      await sleep(ports.clock, restMs, limit);
      restMs = Math.min(2 * restMs, MAX_REST_MS);
    }
    return { ...last, text: `${target}: ${last.text}` };
  };
  const results = await withDeadline(ports.clock, timeoutMs, signal, (limit) =>
    Promise.all([
      ...(http === undefined ? [] : [untilOk(http, askHttp(http, timeoutMs, ports), limit)]),
      ...(tcp === undefined ? [] : [untilOk(tcp, connectTcp(tcp, ports), limit)]),
      ...(command === undefined
        ? []
        : [untilOk(commandTitle(command), run(command, timeoutMs, ports), limit)]),
    ]),
  );
  const failed = results.filter(({ ok }) => !ok);
  const told = failed.length > 0 ? failed : results;
  return {
    ok: failed.length === 0,
    text: told.map(({ text }) => text).join('; '),
    output: told.map(({ output }) => output).join(''),
  };
}

function failure(error: unknown): ProbeResult {
  return { ok: false, text: messageOf(error), output: '' };
}

function askHttp(url: string, timeoutMs: number, { http }: ProbePorts): Attempt {
  return async (signal) => {
    const answer = await http({ method: 'GET', url: new URL(url), timeoutMs, headersOnly: true }, signal);
    const status = answer?.status ?? 0;
    return { ok: status >= 200 && status < 400, text: `status ${status}`, output: '' };
  };
}

function connectTcp(address: string, { sockets }: ProbePorts): Attempt {
  return async (signal) => {
    const [, bracketed, host = bracketed, port] = /^(?:\[(.*)\]|(.*)):(\d+)$/.exec(address) ?? [];
    if (port === undefined) throw new Error('expected HOST:PORT');
    await sockets.connect(host || 'localhost', Number(port), signal);
    return { ok: true, text: 'accepts connections', output: '' };
  };
}

function run(command: CommandSpec, timeoutMs: number, ports: ProbePorts): Attempt {
  return async (signal) => {
    const { ok, outcome, output } = await ports.run(command, { timeoutMs, signal });
    return { ok, text: outcome, output };
  };
}
