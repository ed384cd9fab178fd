// Asks the hosts to drain servers, and describes what they answer.

import type { FleetAnswer, FleetRequest, Host, Replies } from '../../../fleet/index.ts';
import { groupBy } from '../../../lib/index.ts';
import type { Timer } from '../../../lib/io/index.ts';
import { printableLine } from '../../../lib/text/index.ts';
import { abbreviateList, formatElapsed } from '../../progress.ts';
import { ask, type KnownFleet, noAnswerText } from '../hosts/request.ts';
import type { Invocation } from '../invocation/command.ts';
import { storeConnection, suggest } from '../invocation/suggestions.ts';
import { EarlyFailures } from '../wait/early-failures.ts';
import { hostsByMessage } from '../wait/host-lines.ts';
import { describeAnswer, type HostResult } from '../wait/report.ts';

/** Where there is no terminal, lines are printed at most this often. */
const LINE_INTERVAL_MS = 2_000;
/** With more keys than this, the advice for a rollback names their directories. */
const MAX_NAMED_KEYS = 20;

export interface HostDrain extends HostResult {
  readonly state: FleetAnswer<'drain'>['state'] | 'stopped' | 'offline';
}

/** Sends the request, and shows what it waits for: in a status line, or else in lines on standard error. */
export async function requestDrain(
  invocation: Invocation,
  fleet: KnownFleet,
  request: FleetRequest<'drain'>,
  limits: { readonly timeoutMs: number; readonly signal?: AbortSignal },
): Promise<Replies<'drain'>> {
  const { deps } = invocation;
  const subject = `draining ${abbreviateList(request.addresses)}`;
  const progress = invocation.progress();
  let awaited: readonly HostDrain[] = [];
  let printed: readonly HostDrain[] = [];
  let pause: Timer | undefined;
  const printLine = (): void => {
    pause = undefined;
    if (progress.enabled || awaited.length === 0 || hostsByMessage(awaited) === hostsByMessage(printed))
      return;
    // Stopped and offline hosts are named again only when nothing else is left to wait for.
    const states = new Map(printed.map(({ name, state }) => [name, state]));
    const news = awaited.filter(({ name, state }) => state === 'pending' || states.get(name) !== state);
    printed = awaited;
    const line = `${subject}: waiting for ${hostsByMessage(news.length > 0 ? news : awaited)}`;
    void deps.stderr(`${printableLine(line)}\n`);
    pause = deps.clock.schedule(LINE_INTERVAL_MS, printLine);
  };
  const warned = new Set<string>();
  const warnOfDownBackends = downBackendWarner(invocation, request);
  const failures = new EarlyFailures(invocation);
  const onProgress = (replies: Replies<'drain'>): void => {
    failures.onResults(describeAnswers(replies));
    warnOfDownBackends(replies);
    for (const [failure, same] of groupBy([...replies.pending], ([, answer]) => answer.failure)) {
      if (failure === undefined || warned.has(failure)) continue;
      warned.add(failure);
      const names = abbreviateList(same.map(([name]) => name));
      const line = `warning: ${subject}: ${names}: ${failure}; waiting for its open connections all the same`;
      void deps.stderr(`${printableLine(line)}\n`);
    }
    const known = replies.silent.filter(
      ({ name, presence }) => presence !== 'running' || replies.pending.has(name),
    );
    awaited = known.map((host) => describeSilence(host, replies));
    if (pause === undefined) printLine();
  };
  progress.show(
    (elapsedMs) =>
      `${subject} for ${formatElapsed(elapsedMs)}: ${hostsByMessage(awaited) || 'waiting for the hosts'}`,
  );
  const replies = await ask(invocation, fleet, 'drain', request, { ...limits, onProgress }).finally(() => {
    pause?.cancel();
    failures.close();
    progress.done();
  });
  warnOfDownBackends(replies);
  return replies;
}

/** Returns a function that warns, once for each host, if a drain has left a backend without a server that is up. */
function downBackendWarner(
  invocation: Invocation,
  request: FleetRequest<'drain'>,
): (replies: Replies<'drain'>) => void {
  const warned = new Set<string>();
  return ({ answered, pending }) => {
    for (const [name, { downBackends }] of [
      ...pending,
      ...answered.map((one) => [one.name, one.answer] as const),
    ]) {
      if (downBackends === undefined || warned.has(name)) continue;
      const lines = [
        `warning: ${name}: no server is up in ${downBackends}, so its requests fail`,
        ...(warned.size === 0 ? rollbackAdvice(invocation, request) : []),
      ];
      warned.add(name);
      void invocation.deps.stderr(`${lines.map(printableLine).join('\n')}\n`);
    }
  };
}

/** Empty if the command has written nothing, or stops the server whatever happens. */
function rollbackAdvice(
  invocation: Invocation,
  { change, revision = 0, stopsAnyway }: FleetRequest<'drain'>,
): readonly string[] {
  if (change === undefined || change.since > revision || stopsAnyway) return [];
  const { keys, since } = change;
  const paths =
    keys.length <= MAX_NAMED_KEYS ? keys : [...new Set(keys.map((key) => key.replace(/(?<=.)\/[^/]*$/, '')))];
  const operands = paths.length === 0 ? ['PREFIX'] : paths;
  const separator = operands.some((path) => path.startsWith('-')) ? ['--'] : [];
  const command = suggest(
    storeConnection(invocation),
    'rollback',
    `--revision=${since - 1}`,
    '--wait',
    ...separator,
    ...operands,
  );
  return [`To undo the change, run: ${command}`];
}

/** The result of each host that counts, by name. */
export function describeHosts(replies: Replies<'drain'>): readonly HostDrain[] {
  const { compare } = new Intl.Collator('en', { numeric: true });
  return [...describeAnswers(replies), ...replies.silent.map((host) => describeSilence(host, replies))].sort(
    (a, b) => compare(a.name, b.name),
  );
}

function describeAnswers({ answered }: Replies<'drain'>): readonly HostDrain[] {
  return answered.map(({ name, answer }) => ({
    name,
    state: answer.state,
    message: messageOf(answer),
    answer: answer.applied,
  }));
}

function messageOf({ state, reason = '', applied, downBackends }: FleetAnswer<'drain'>): string {
  switch (state) {
    case 'drained':
      return reason === '' ? 'drained' : `drained: ${reason}`;
    case 'unconcerned':
      return 'has no load balancer';
    case 'unobservable':
      return `can't be observed: ${reason}`;
    case 'unapplied':
      return applied === undefined ? 'failed' : describeAnswer(applied).message;
    case 'outage':
      return `no server is up in ${downBackends}`;
    case 'pending':
    case 'routed':
      return reason;
  }
}

function describeSilence(host: Host, { pending }: Replies<'drain'>): HostDrain {
  const { name, presence } = host;
  if (presence !== 'running')
    return {
      name,
      state: presence,
      message: `confetd is ${presence}, but the load balancer may still run`,
    };
  const { reason = noAnswerText(host), connections } = pending.get(name) ?? {};
  return { name, state: 'pending', message: reason, connections };
}
