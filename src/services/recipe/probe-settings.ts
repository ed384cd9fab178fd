/** What follows from the settings of probes. `proof/` has the code that runs them, which most one-shots never load. */
import { hash } from 'node:crypto';
import type { Probe } from '../types.ts';

/** The number of probes of one change that run at the same time. */
export const PROBE_CONCURRENCY = 64;

/** The settings of a probe that are addresses: the name, a validator, and the expected format for error messages. */
export const PROBE_ADDRESSES = [
  ['http', isHttp, 'a URL such as "http://127.0.0.1/health"'],
  ['tcp', isAddress, 'HOST:PORT, such as "127.0.0.1:80"'],
] as const;

function isHttp(text: string): boolean {
  return /^https?:\/\//i.test(text) && URL.canParse(text);
}

function isAddress(text: string): boolean {
  const port = Number(/^(?:\[[0-9a-fA-F:.]+\]|[^\s:[\]]+):(\d{1,5})$/.exec(text)?.[1] ?? 0);
  return port > 0 && port < 65_536;
}

/** A digest that is equal for probes with equal settings. */
export function probeKey({ http, host, status, tcp, command, timeoutMs }: Probe): string {
  return hash('sha256', JSON.stringify([http, host, status, tcp, command, timeoutMs]), 'base64url');
}

/** The longest time that one run of the probes can take. */
export function probesTimeoutMs(probes: readonly Probe[]): number {
  return Math.ceil(probes.length / PROBE_CONCURRENCY) * longestTimeoutMs(probes);
}

export function longestTimeoutMs(probes: readonly Probe[]): number {
  return probes.reduce((longest, { timeoutMs }) => Math.max(longest, timeoutMs), 0);
}
