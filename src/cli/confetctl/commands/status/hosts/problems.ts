// The problems that hosts report, grouped by their causes.

import {
  allOccurrences,
  bySeverity,
  type Cause,
  type DifferentTemplate,
  differentTemplates,
  groupByCause,
  type HostProblem,
  headingOf,
  hidesSomething,
  isHaltedRollout,
  isStaleList,
} from '../../../../../fleet/index.ts';
import { fails } from '../../../../../grading/index.ts';
import { type GoJson, type GoJsonObject, printableLines } from '../../../../../lib/text/index.ts';
import type { RenderStatusResponse } from '../../../../../proto/generated/render.ts';
import { isHalt } from '../../../../../proto/index.ts';
import { INDENT, wrap } from '../../../../output/layout.ts';
import { abbreviateList } from '../../../../progress.ts';
import { reportedReasonJson } from '../../../hosts/reports.ts';
import {
  type ConnectionContext,
  causeLines,
  forgetCommand,
  stepLines,
  suggest,
} from '../../../invocation/suggestions.ts';
import type { HostStatus, Overview } from './overview.ts';
import type { Selection } from './selection.ts';

export interface Problems {
  readonly causes: readonly Cause[];
  /** The halted rollouts that block a file among the causes. Their halts aren't causes of their own. */
  readonly blockingRollouts: readonly string[];
  readonly offline: readonly string[];
  /** Hosts that have a problem, but whose details weren't read. */
  readonly unread: readonly string[];
  /** Other hosts that have failed or blocked files or hooks that their reports don't list, or whose reports have no list. */
  readonly truncated: readonly string[];
  readonly templates: readonly DifferentTemplate[];
}

/** Whether the output has explained a problem already. */
export type IsShown = (occurrence: HostProblem) => boolean;

/** Of files whose templates differ, and of the variants of each. */
const MAX_TEMPLATES = 5;

export function findProblems({ hosts, problems, daemon }: Overview, selection: Selection): Problems {
  const namesOf = (test: (status: HostStatus) => boolean): string[] =>
    bySeverity(
      selection.hosts.filter((one) => one.state !== 'stopped' && test(one)).map(({ host }) => host),
    ).map(({ name }) => name);
  const blocking = new Set(
    problems.flatMap(
      (one) => (one.dest && isHalt(one.reason) && selection.includes(one) && one.reason.rollout) || [],
    ),
  );
  // The cause of one host's problem may be on another host, so the selection applies after the grouping.
  const causes = groupByCause(
    problems.filter((one) => !(isHaltedRollout(one) && blocking.has(one.reason.rollout ?? ''))),
  );
  const reason = { code: '', message: '' };
  return {
    causes: causes.filter((cause) => allOccurrences(cause).some(selection.includes)),
    blockingRollouts: [...blocking],
    offline: namesOf(({ state }) => state === 'offline'),
    unread: namesOf(({ host, details }) => host.summary !== undefined && details === undefined),
    truncated: namesOf(
      ({ host, details, omitted }) =>
        host.name !== daemon?.status.host &&
        details !== undefined &&
        (!details.unlisted || fails(omitted ?? {}, 'status')),
    ),
    templates: differentTemplates(hosts).filter(({ dest, name, variants }) =>
      variants.flat().some((host) => selection.includes({ host, dest, name, state: 'warning', reason })),
    ),
  };
}

/** What is explained once a daemon's status has been printed. */
export function shownBy(status: RenderStatusResponse | undefined): IsShown {
  if (status === undefined) return () => false;
  const dests = new Set([
    ...status.resources.map(({ dest }) => dest),
    ...status.hooks.map(({ name }) => name),
  ]);
  return (one) =>
    isHaltedRollout(one)
      ? status.halts.some(({ rollout }) => rollout === one.reason.rollout)
      : one.host === status.host && (one.dest === '' ? !hidesSomething(status) : dests.has(one.dest));
}

export function joinParagraphs(paragraphs: readonly string[]): string {
  return paragraphs.filter((text) => text !== '').join('\n');
}

/** Empty if there is nothing to add to what is shown. */
export function problemsText(
  { causes, offline, unread, truncated, templates }: Problems,
  isShown: IsShown,
  connection: ConnectionContext,
): string {
  const paragraphs = [
    ...causes.map((cause) => remainingLines(cause, isShown, connection)),
    offline.length === 0 ? [] : describeOffline(offline, connection),
    unread[0] === undefined
      ? []
      : [
          `the problems of ${abbreviateList(unread)} aren't shown: see \`${suggest(connection, 'why', unread[0])}\``,
        ],
    truncated.length === 0
      ? []
      : wrap(`not all failures of ${abbreviateList(truncated)} are reported: run this command there`, ''),
    templateLines(templates),
  ];
  return joinParagraphs(paragraphs.map(printableLines));
}

/** Of a cause that has been explained, says only what else it affects, and which commands reach the other hosts. */
function remainingLines(cause: Cause, isShown: IsShown, connection: ConnectionContext): readonly string[] {
  const shown = cause.occurrences.find(isShown);
  if (shown === undefined) return causeLines(cause, connection);
  if (isStaleList(shown)) return [];
  const heading = ({ occurrences }: Cause): string[] => {
    const [first, ...others] = occurrences.filter((one) => !isShown(one));
    return first === undefined ? [] : [headingOf({ ...cause, occurrences: [first, ...others] })];
  };
  const subject = `${shown.dest || 'the error'} on ${shown.host}`;
  const steps = cause.steps.filter(({ hosts }) => hosts !== undefined && hosts !== shown.host);
  return [
    ...heading(cause).flatMap((line) => [
      line,
      `${INDENT}for the same reason as above, on ${shown.host}`,
      ...stepLines(steps, connection),
    ]),
    ...cause.consequences
      .flatMap(heading)
      .flatMap((line) => [line, ...wrap(`as a result of ${subject}`, INDENT)]),
  ];
}

function templateLines(templates: readonly DifferentTemplate[]): readonly string[] {
  const more = ({ length }: readonly unknown[], indent: string): string[] =>
    length > MAX_TEMPLATES ? [`${indent}and ${length - MAX_TEMPLATES} more: see -w json`] : [];
  return [
    ...templates
      .slice(0, MAX_TEMPLATES)
      .flatMap(({ dest, variants }) => [
        `the template of ${dest} differs between hosts`,
        ...variants
          .slice(0, MAX_TEMPLATES)
          .map(
            (hosts, index) =>
              `${INDENT}${index === 0 ? 'one version' : 'another'} on ${abbreviateList(hosts)}`,
          ),
        ...more(variants, INDENT),
      ]),
    ...more(templates, ''),
  ];
}

function describeOffline(names: readonly string[], connection: ConnectionContext): readonly string[] {
  return [
    `${abbreviateList(names)} ${names.length === 1 ? 'is' : 'are'} offline: not running, or cut off from the store`,
    `${INDENT}Start confetd there. To forget a host that no longer exists:`,
    `${INDENT}  ${forgetCommand(connection, names)}`,
  ];
}

export function problemsJson({ causes, offline, unread, truncated, templates }: Problems): GoJsonObject {
  return {
    offline,
    omitted: [...unread, ...truncated],
    problems: causes.map(causeJson),
    different_templates: templates.map(({ dest, variants }) => ({ dest, variants })),
  };
}

/** `dest` is the first file or hook, to which the reason belongs. */
function causeJson({ occurrences, steps, consequences }: Cause): GoJson {
  const [{ dest, state, reason }] = occurrences;
  return {
    dest: dest || null,
    state,
    reason: reportedReasonJson({ ...reason, steps }),
    hosts: [...new Set(occurrences.map(({ host }) => host))],
    dests: [...new Set(occurrences.flatMap(({ dest }) => dest || []))],
    consequences: consequences.map(causeJson),
  };
}
