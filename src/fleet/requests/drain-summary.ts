// What a server that may only have itself drained learns from the hosts. Any text of an answer may quote a service, a
// command or a template. So the fields are listed one by one, and one that is added later is left out too.

import { plural } from '../../lib/text/index.ts';
import type { ReportedProblem } from '../hosts/problem.ts';
import type { FleetAnswer } from './records.ts';

const REASONS: Readonly<Partial<Record<FleetAnswer<'drain'>['state'], string>>> = {
  pending: "it isn't done yet",
  routed: 'a load balancer still sends new requests there',
  unobservable: "confetd can't count a load balancer's connections",
};

/** The answer with its states, counts, codes and the names of its failed files, and fixed phrases for all other text. */
export function summarizeDrain(answer: FleetAnswer<'drain'>): FleetAnswer<'drain'> {
  const { state, connections, unlisted, unconfirmed, downBackends, failure, applied } = answer;
  const isOpen = state === 'pending' && connections !== undefined && connections > 0;
  return {
    state,
    reason: isOpen ? `${plural(connections, 'connection')} still open` : REASONS[state],
    connections,
    unlisted,
    unconfirmed,
    downBackends: downBackends && 'a backend',
    failure: failure && 'the drain is going to fail',
    applied: applied && summarizeWait(applied),
  };
}

function summarizeWait(answer: FleetAnswer<'wait'>): FleetAnswer<'wait'> {
  const { state, findings, problems, warnings, more, latencyMs, activation } = answer;
  const { unread, possiblyRead, nearlyRead, isAllExcluded } = answer;
  return {
    state,
    findings,
    problems: problems?.map(summarizeProblem),
    warnings: warnings?.map(summarizeProblem),
    more,
    latencyMs,
    activation,
    unread,
    possiblyRead,
    nearlyRead,
    isAllExcluded,
  };
}

function summarizeProblem({ dest, state, reason, previousFile, mayRead }: ReportedProblem): ReportedProblem {
  const { code, summary, caveat, severity, isError, rolledBack } = reason;
  return {
    dest,
    state,
    reason: { code, message: summary ?? code, summary, caveat, severity, isError, rolledBack },
    previousFile,
    mayRead,
  };
}
