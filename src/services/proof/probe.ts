import { type Backoff, backoffMs, formatSeconds, messageOf } from '../../lib/index.ts';
import { sleep, unlessAborted, withDeadline } from '../../lib/io/index.ts';
import { type CommandSpec, commandTitle, describeExit } from '../../lib/subprocess/index.ts';
import type { OperatingSystem } from '../os/operating-system.ts';
import { quoted } from '../report/quotes.ts';
import type { Probe } from '../types.ts';

const RETRY_BACKOFF: Backoff = { initialMs: 50, maxMs: 1_000 };
const MAX_LOCATION_LENGTH = 500;

export interface ProbeDeps extends Pick<OperatingSystem, 'clock' | 'run' | 'http' | 'sockets'> {
  /** Called after each attempt that has failed. Must not reject. */
  readonly onFailedAttempt?: () => Promise<void>;
}

export interface ProbeResult {
  readonly ok: boolean;
  /** Such as `http://127.0.0.1/health: 200`, or why a check has failed. */
  readonly text: string;
  /** The output of the probe's command. */
  readonly output: string;
  /**
   * Set if the answer is a redirect that the probe doesn't expect, and says what to write instead, with marked quotes.
   * The server is alive, so the probe is `ok`, but a proxy also redirects while its site is down.
   */
  readonly redirect?: string | undefined;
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
  const { http, host, tcp, command, timeoutMs } = spec;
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
      if (!result.ok) await deps.onFailedAttempt?.();
      if (result.ok || count >= maxAttempts) break;
      await sleep(deps.clock, backoffMs(count - 1, RETRY_BACKOFF), deadline);
    }
    return { ...last, text: `${target}: ${last.text}` };
  };
  const checks: (readonly [target: string, attempt: ProbeAttempt])[] = [];
  if (http !== undefined)
    checks.push([host === undefined ? http : `${host} at ${http}`, httpAttempt(http, spec, deps)]);
  if (tcp !== undefined) checks.push([tcp, tcpAttempt(tcp, deps)]);
  if (command !== undefined) checks.push([commandTitle(command), commandAttempt(command, timeoutMs, deps)]);
  const results = await withDeadline(deps.clock, timeoutMs, signal, (deadline) =>
    Promise.all(checks.map(([target, attempt]) => retry(target, attempt, deadline))),
  );
  const failed = results.filter(({ ok }) => !ok);
  const reported = failed.length > 0 ? failed : results;
  return {
    ok: failed.length === 0,
    text: reported.map(({ text }) => text).join('; '),
    output: reported.map(({ output }) => output).join(''),
    redirect: reported.find(({ redirect }) => redirect !== undefined)?.redirect,
  };
}

function failure(error: unknown): ProbeResult {
  return { ok: false, text: messageOf(error), output: '' };
}

function httpAttempt(
  address: string,
  { host, status: expected, timeoutMs }: Probe,
  { http }: ProbeDeps,
): ProbeAttempt {
  return async (signal) => {
    const url = new URL(address);
    // Node.js also takes the server name for TLS from this header.
    const headers = host === undefined ? {} : { Host: host };
    const response = await http({ method: 'GET', url, headers, timeoutMs, headersOnly: true }, signal);
    const status = response?.status ?? 0;
    const ok = expected === undefined ? status >= 200 && status < 300 : status === expected;
    const text =
      ok || expected === undefined ? `status ${status}` : `status ${status} instead of ${expected}`;
    if (ok || status < 300 || status >= 400) return { ok, text, output: '' };
    const settings =
      settingsFor(response?.headers.location, url, host) ?? 'the http and host of a page of the site';
    const redirect = `A redirect doesn't show that the site works: in the probe, write ${settings}, or status = ${status} if the redirect is the site's own answer`;
    return { ok: true, text, output: '', redirect };
  };
}

/** The settings of a probe for the target of a redirect. The address stays, since the site's name may lead to another host. */
function settingsFor(location: unknown, probed: URL, host: string | undefined): string | undefined {
  if (
    typeof location !== 'string' ||
    location.length > MAX_LOCATION_LENGTH ||
    !URL.canParse(location, probed.href)
  )
    return undefined;
  const { protocol, hostname, port, pathname } = new URL(location, probed);
  const http = `http = "${protocol}//${probed.hostname}${port && `:${port}`}${pathname}"`;
  const site = hostname === probed.hostname ? host : hostname;
  return quoted(site === undefined ? http : `${http}, host = "${site}"`);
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
