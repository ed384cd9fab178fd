import { messageOf } from '../../lib/index.ts';
import { commandTitle, describeExit } from '../../lib/subprocess/index.ts';
import { truncated } from '../../lib/text/index.ts';
import { hideSecrets } from '../check/secrets.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import type { CheckContext, Proof, ProofQuery } from '../types.ts';
import type { ProofStrategy } from './strategy.ts';

/** An upper bound only: the caller's deadline normally expires first. */
const BASELINE_TIMEOUT_MS = 60_000;
/** Short, because a service may drop a request while it reloads. */
const POLL_TIMEOUT_MS = 3_000;
const MAX_QUOTE_LENGTH = 100;

/** Verifies the reload of a service that reports its loaded configuration when queried. A command runs in `contextOf`. */
export function queryStrategy(
  proof: Proof & { type: 'query' },
  os: OperatingSystem,
  contextOf: (main: ProcessInfo) => Promise<CheckContext>,
): ProofStrategy {
  const changes = new RegExp(proof.changes, 'gm');
  const refused = proof.refused === undefined ? undefined : new RegExp(proof.refused, 'gm');
  return {
    async captureBaseline(before, signal) {
      let context: CheckContext | undefined;
      const ask = async (main: ProcessInfo, timeoutMs: number, askSignal: AbortSignal): Promise<string> => {
        if ('command' in proof.query) context ??= await contextOf(main);
        return sendQuery(proof.query, os, context, timeoutMs, askSignal);
      };
      const quote = (text: string): string => {
        const shown = hideSecrets(text, context?.secrets ?? {}, describeQuery(proof.query));
        return `"${truncated(shown, MAX_QUOTE_LENGTH)}"`;
      };
      const baseline = before === undefined ? '' : await ask(before, BASELINE_TIMEOUT_MS, signal);
      const oldState = extract(changes, baseline);
      if (before !== undefined && oldState === '')
        throw new Error(`${describeQuery(proof.query)} returns nothing that matches ${proof.changes}`);
      // A service may keep reporting an earlier failure until it has loaded the next configuration.
      const oldFailure = extract(refused, baseline);
      return async (main, pollSignal) => {
        let text: string;
        try {
          text = await ask(main, POLL_TIMEOUT_MS, pollSignal);
        } catch (error) {
          return {
            state: 'pending',
            reason: `no response from ${describeQuery(proof.query)}: ${messageOf(error)}`,
          };
        }
        const failure = extract(refused, text);
        if (failure !== '' && failure !== oldFailure)
          return { state: 'rejected', reason: 'it reports', quote: quote(failure) };
        const state = extract(changes, text);
        if (state === '' || state === oldState)
          return { state: 'pending', reason: 'it still reports', quote: quote(oldState) };
        return { state: 'active', reason: 'it reports', quote: quote(state) };
      };
    },
  };
}

/** Joins the first group of each match, or the whole match if the pattern has no group. */
function extract(pattern: RegExp | undefined, text: string): string {
  return pattern === undefined
    ? ''
    : [...text.matchAll(pattern)].map((match) => match[1] ?? match[0]).join(' ');
}

async function sendQuery(
  query: ProofQuery,
  os: OperatingSystem,
  context: CheckContext | undefined,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<string> {
  if ('http' in query) {
    const url = new URL(query.http);
    const response = await os.http({ method: 'GET', url, timeoutMs }, signal);
    if (response === undefined) throw new Error(`no response within ${timeoutMs / 1000} s`);
    if (response.status !== 200) throw new Error(`status ${response.status}`);
    return response.text;
  }
  if ('socket' in query) return os.sockets.request(query.socket, `${query.send}\n`, signal);
  const { ok, exit, output } = await os.run(query.command, {
    timeoutMs,
    signal,
    ...(context && { context }),
  });
  if (!ok && output === '') throw new Error(describeExit(exit));
  return output;
}

function describeQuery(query: ProofQuery): string {
  if ('http' in query) return query.http;
  return 'socket' in query ? query.socket : commandTitle(query.command);
}
