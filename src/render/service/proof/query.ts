import { messageOf } from '../../../lib/index.js';
import { commandTitle } from '../../../lib/subprocess/index.js';
import { truncated } from '../../../lib/text/index.js';
import type { Host } from '../host.js';
import type { Proof, ProofQuery } from '../types.js';
import type { ProofStrategy } from './strategy.js';

/** Before a reload, the time limit of the proof ends a question earlier. */
const BEFORE_MS = 60_000;
/** A service may lose a question while it reloads. */
const AFTER_MS = 3_000;
const MAX_QUOTE = 100;

/** A service tells in an answer which configuration it has taken. */
export function answerEvidence(proof: Proof & { type: 'query' }, host: Host): ProofStrategy {
  const changes = new RegExp(proof.changes, 'gm');
  const refused = proof.refused === undefined ? undefined : new RegExp(proof.refused, 'gm');
  return {
    async captureBaseline(before, signal) {
      const old = before === undefined ? '' : await ask(proof.query, host, BEFORE_MS, signal);
      const oldState = found(changes, old);
      if (before !== undefined && oldState === '')
        throw new Error(`${nameOf(proof.query)} says nothing that matches ${proof.changes}`);
      // A service may report an older failure until it has taken the next configuration.
      const oldFailure = found(refused, old);
      return async (_main, judgeSignal) => {
        let text: string;
        try {
          text = await ask(proof.query, host, AFTER_MS, judgeSignal);
        } catch (error) {
          return { state: 'pending', reason: `no answer from ${nameOf(proof.query)}: ${messageOf(error)}` };
        }
        const failure = found(refused, text);
        if (failure !== '' && failure !== oldFailure)
          return { state: 'rejected', reason: 'it reports', quote: quote(failure) };
        const state = found(changes, text);
        if (state === '' || state === oldState)
          return { state: 'pending', reason: 'it still reports', quote: quote(oldState) };
        return { state: 'active', reason: 'it reports', quote: quote(state) };
      };
    },
  };
}

/** Returns the groups, or else the whole texts, of all matches. */
function found(pattern: RegExp | undefined, text: string): string {
  return pattern === undefined
    ? ''
    : [...text.matchAll(pattern)].map((match) => match[1] ?? match[0]).join(' ');
}

function quote(text: string): string {
  return `"${truncated(text, MAX_QUOTE)}"`;
}

async function ask(
  question: ProofQuery,
  host: Host,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<string> {
  if ('http' in question) {
    const url = new URL(question.http);
    const answer = await host.http({ method: 'GET', url, timeoutMs }, signal);
    if (answer === undefined) throw new Error(`no answer within ${timeoutMs / 1000} s`);
    if (answer.status !== 200) throw new Error(`status ${answer.status}`);
    return answer.text;
  }
  if ('socket' in question) return host.sockets.request(question.socket, `${question.send}\n`, signal);
  const { ok, outcome, output } = await host.run(question.command, { timeoutMs, signal });
  if (!ok && output === '') throw new Error(outcome);
  return output;
}

function nameOf(question: ProofQuery): string {
  if ('http' in question) return question.http;
  return 'socket' in question ? question.socket : commandTitle(question.command);
}
