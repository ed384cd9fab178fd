// The commands that a wait or a drain suggests when it fails.

import { type Host, type Replies, type RequestKind, withoutHosts } from '../../../fleet/index.ts';
import { groupBy } from '../../../lib/index.ts';
import { printableLine } from '../../../lib/text/index.ts';
import type { Invocation } from '../invocation/command.ts';
import { forgetCommand, storeConnection, suggest } from '../invocation/suggestions.ts';

/** The arguments of `wait`. */
export interface RepeatedWait {
  readonly hosts: string;
  readonly revision?: number | undefined;
  readonly addresses?: readonly string[];
  readonly confdir?: string | undefined;
  readonly templateSet?: string | undefined;
  readonly strict?: boolean | undefined;
}

export function waitCommand(
  invocation: Invocation,
  { hosts, revision, addresses, confdir, templateSet, strict }: RepeatedWait,
): string {
  const words = [
    addresses === undefined ? revision?.toString() : `--drain=${addresses.join()}`,
    confdir && `--confdir=${confdir}`,
    templateSet && `--template-set=${templateSet}`,
    ...(hosts === '' ? [] : ['--hosts', hosts]),
    strict && '--strict',
  ].flatMap((word) => word || []);
  return printableLine(suggest(storeConnection(invocation), 'wait', ...words));
}

/** The hosts that count, but whose confetd doesn't run, or doesn't reach the store. */
function absentHosts({ silent }: Replies<RequestKind>): readonly Host[] {
  return silent.filter(({ presence }) => presence !== 'running');
}

const EPHEMERAL_ADVICE =
  'Give confetd --ephemeral on hosts that never come back with their files, such as pods, so that they remove themselves when they stop.';

/**
 * Says what to do about the absent hosts. Each kind has its own command, so that whoever forgets the pods that have
 * stopped doesn't also forget a member that reboots, or a load balancer that is only cut off.
 */
export function absentHostsAdvice(invocation: Invocation, replies: Replies<RequestKind>): readonly string[] {
  return [...groupBy(absentHosts(replies), kindOf)].flatMap(([kind, hosts]) => {
    const [subject, areGone] = hosts.length === 1 ? [kind, 'it is gone'] : [`${kind}s`, 'they are gone'];
    const start = kind === 'offline host' ? 'Start or reconnect' : 'Start';
    const forget = forgetCommand(
      storeConnection(invocation),
      hosts.map(({ name }) => name),
    );
    return [
      printableLine(`${start} confetd on the ${subject}. If ${areGone} for good, run: ${forget}`),
      ...(kind === 'stopped host' ? [EPHEMERAL_ADVICE] : []),
    ];
  });
}

function kindOf({ presence, member }: Host) {
  if (presence === 'offline') return 'offline host';
  return member === undefined ? 'stopped host' : 'stopped member';
}

/** The command that repeats a wait without the absent hosts and the `ignored` ones; undefined if it would be of no use. */
export function waitForOthersCommand(
  invocation: Invocation,
  wait: RepeatedWait,
  replies: Replies<RequestKind>,
  ignored: readonly string[] = [],
): string | undefined {
  const absent = absentHosts(replies).map(({ name }) => name);
  const hosts = absent.length === 0 ? undefined : leaveOut(wait.hosts, replies, [...absent, ...ignored]);
  return hosts && waitCommand(invocation, { ...wait, hosts });
}

/** Narrows the pattern of a request. Undefined if no host that was counted would remain. */
export function leaveOut(
  pattern: string,
  { answered, silent }: Replies<RequestKind>,
  unwanted: readonly string[],
): string | undefined {
  const others = [...answered, ...silent].flatMap(({ name }) => (unwanted.includes(name) ? [] : name));
  return withoutHosts(pattern, unwanted, others);
}
