import { RESERVED_DIRECTORY } from '../../lib/index.js';
import type { RequestKind } from './records.js';

/** `requests/KIND/ID` asks every host for something. It has a lease, which its answers share. */
export const REQUESTS_PREFIX = `${RESERVED_DIRECTORY}requests/`;
/** Has only the summaries of the answers to drains, because every server that has itself drained may read it. */
export const ANSWERS_PREFIX = `${RESERVED_DIRECTORY}answers/`;
export const FULL_ANSWERS_PREFIX = `${RESERVED_DIRECTORY}full-answers/`;

export function requestPrefix(kind: RequestKind): string {
  return `${REQUESTS_PREFIX}${kind}/`;
}

/** `full-answers/REVISION/HOST` is a host's answer to the request that was written at that revision. */
export function answerPrefix(revision: number): string {
  return `${FULL_ANSWERS_PREFIX}${revision}/`;
}

/** `answers/REVISION/HOST` is written together with the full answer to a drain: see `summarizeDrain`. */
export function drainSummaryPrefix(revision: number): string {
  return `${ANSWERS_PREFIX}${revision}/`;
}
