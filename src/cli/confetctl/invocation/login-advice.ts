import { ETCD_V2_UNAUTHORIZED, etcdMessage } from '../../../lib/index.js';
import type { CliDeps } from './deps.js';

/** The text by which each of etcd's APIs asks for a login, and how to give one to the commands of that API. */
const ADVICE = [
  [
    etcdMessage('userEmpty'),
    'The store requires a login: pass --user NAME, or set ETCDCTL_USER=NAME:PASSWORD.',
  ],
  [
    ETCD_V2_UNAUTHORIZED,
    'The store requires a user who may do this: with API 2, pass --username NAME, or set ETCDCTL_USERNAME=NAME:PASSWORD.',
  ],
] as const;

/**
 * Adds a line that says how to log in, after the first message that quotes etcd's demand for a login. The stream is
 * wrapped because that text arrives in many ways: as an error, in a warning, for each endpoint, or as the end of a watch.
 */
export function withLoginAdvice(stderr: CliDeps['stderr']): CliDeps['stderr'] {
  let hasAdvised = false;
  return (text) => {
    const advice = hasAdvised ? undefined : ADVICE.find(([demand]) => text.includes(demand))?.[1];
    hasAdvised ||= advice !== undefined;
    return stderr(advice === undefined ? text : `${text}${advice}\n`);
  };
}
