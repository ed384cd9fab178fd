import { RESERVED_DIRECTORY } from '../../lib/index.js';
import type { RequestKind } from './records.js';

/** `requests/KIND/ID` asks every host for something. It has a lease, which its answers share. */
export const REQUESTS_PREFIX = `${RESERVED_DIRECTORY}requests/`;
export const ANSWERS_PREFIX = `${RESERVED_DIRECTORY}answers/`;

export function requestPrefix(kind: RequestKind): string {
  return `${REQUESTS_PREFIX}${kind}/`;
}

/** `answers/REVISION/HOST` is a host's answer to the request that was written at that revision. */
export function answerPrefix(revision: number): string {
  return `${ANSWERS_PREFIX}${revision}/`;
}
