// The commands that a wait or a drain suggests when it fails.

import { type Replies, type RequestKind, withoutHosts } from '../../../fleet/index.js';
import { printableLine } from '../../../lib/text/index.js';
import { abbreviateList } from '../../progress.js';
import type { Invocation } from '../invocation/command.js';
import { forgetCommand, storeConnection, suggest } from '../invocation/suggestions.js';

/** The arguments of `wait`. */
export interface RepeatedWait {
  readonly hosts: string;
  readonly revision?: number | undefined;
  readonly addresses?: readonly string[];
  readonly confdir?: string | undefined;
  readonly strict?: boolean | undefined;
}

export function waitCommand(
  invocation: Invocation,
  { hosts, revision, addresses, confdir, strict }: RepeatedWait,
): string {
  const words = [
    addresses === undefined ? revision?.toString() : `--drain=${addresses.join()}`,
    confdir && `--confdir=${confdir}`,
    ...(hosts === '' ? [] : ['--hosts', hosts]),
    strict && '--strict',
  ].flatMap((word) => word || []);
  return printableLine(suggest(storeConnection(invocation), 'wait', ...words));
}

/** The lines that say how to get past the hosts that count, but whose confetd doesn't run. */
export function absentHostsAdvice(
  invocation: Invocation,
  wait: RepeatedWait,
  { answered, silent }: Replies<RequestKind>,
): readonly string[] {
  const names = silent.filter(({ presence }) => presence !== 'running').map(({ name }) => name);
  if (names.length === 0) return [];
  const [them, areGone] =
    names.length === 1 ? ['it', 'it no longer exists'] : ['them', 'they no longer exist'];
  const others = waitCommand(invocation, { ...wait, hosts: withoutHosts(wait.hosts, names) });
  return [
    `Start confetd on ${abbreviateList(names)}.`,
    ...(answered.length + silent.length > names.length ? [`To leave ${them} out, run: ${others}`] : []),
    `If ${areGone}, run: ${forgetCommand(storeConnection(invocation), names)}`,
  ].map(printableLine);
}
