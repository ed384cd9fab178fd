import type { ChangeSummary } from '../../fleet/index.js';
import { type FleetProblem, groupProblems } from '../../fleet/index.js';
import { withoutVolatile } from '../../lib/text/index.js';
import type { HostView } from './host.js';
import { type Mark, markOf } from './marks.js';

/** The same trouble on one or more hosts, with one or more files. */
export interface Problem {
  readonly mark: Mark;
  /** Empty if the configuration or the source of the keys has an error. */
  readonly dests: readonly string[];
  readonly hosts: readonly string[];
  /** What was done when it failed, such as "Config check failed: exit 1"; may be empty. */
  readonly step: string;
  readonly output: string;
  readonly cause: ChangeSummary | undefined;
  /** Hosts that have the same files, and have applied the newest change to them. */
  readonly others: readonly string[];
  /** Hosts that keep the previous version of the same files. */
  readonly kept: readonly string[];
}

/** Everything that is wrong with files, the most urgent first. */
export function problemsOf(views: readonly HostView[]): readonly Problem[] {
  const groups = new Map<string, FleetProblem[]>();
  for (const trouble of groupProblems(views.map(({ host }) => host))) {
    // Checks of several files often fail for the same reason, and only the output names the file.
    const { dest, state, reason } = trouble;
    if (state === 'waiting') continue;
    const like = JSON.stringify([
      dest === undefined,
      state,
      withoutVolatile(dest === undefined ? reason : reason.replaceAll(dest, '')),
    ]);
    const group = groups.get(like) ?? [];
    group.push(trouble);
    groups.set(like, group);
  }
  return [...groups.values()]
    .map((group) => problemOf(group, views))
    .sort((a, b) => Number(b.mark === 'bad') - Number(a.mark === 'bad') || b.hosts.length - a.hosts.length);
}

const BY_ROLLOUT = /^the rollout (?:was halted|is paused)/;

/** Leaves out hosts that keep their files because of a failure that is in the list too: it names them. */
export function withoutExplained(problems: readonly Problem[]): readonly Problem[] {
  return problems.filter(
    ({ output, dests }) =>
      !BY_ROLLOUT.test(output) ||
      !problems.some((other) => other.mark === 'bad' && dests.every((dest) => other.dests.includes(dest))),
  );
}

function problemOf(group: readonly FleetProblem[], views: readonly HostView[]): Problem {
  const [first] = group as readonly [FleetProblem, ...FleetProblem[]];
  const dests = group.flatMap(({ dest }) => dest ?? []);
  const hosts = [...new Set(group.flatMap((trouble) => trouble.hosts))];
  const concerned = views.filter(
    ({ host: { name, isAlive, files } }) =>
      isAlive && !hosts.includes(name) && files.some((file) => dests.includes(file)),
  );
  const namesOf = (some: readonly HostView[]) => some.map(({ host }) => host.name);
  const isTroubled = ({ marks }: HostView) => dests.some((dest) => marks.has(dest));
  const cause = group.find((trouble) => trouble.cause !== undefined)?.cause;
  const hasSeen = ({ host }: HostView) => (host.report?.revision ?? 0) >= (cause?.revision ?? 0);
  const others = namesOf(concerned.filter((view) => !isTroubled(view) && hasSeen(view)));
  const kept = namesOf(concerned.filter(({ marks }) => dests.some((dest) => marks.get(dest) === 'held')));
  const [, step = '', output = first.reason] =
    /^([^\n]*?failed: [^:\n]+): ([\s\S]*)$/.exec(first.reason) ?? [];
  return { mark: markOf(first), dests, hosts, step, output, cause, others, kept };
}

/** Says what to do, as far as the reports tell. */
export function adviceFor(problem: Problem): string {
  const { mark, dests, hosts, others, kept, step, output } = problem;
  const where = few(hosts);
  if (dests.length === 0)
    return `Correct the configuration on ${where}. Until then, it continues with the last valid version.`;
  if (mark === 'hand')
    return 'confetd leaves hand edits of this file alone. To keep the edit, change the keys or the template.';
  if (BY_ROLLOUT.test(output))
    return `${where} ${hosts.length === 1 ? 'keeps' : 'keep'} the previous file. Undo or correct the change, or resume the rollout.`;
  if (mark === 'held') return `Run confetctl render status on ${where}: it says what releases the file.`;
  const lack = `look for what ${where} ${hosts.length === 1 ? 'lacks' : 'lack'}`;
  if (others.length > 0 && kept.length > 0)
    return `${few(others)} ${others.length === 1 ? 'has' : 'have'} the new file; ${few([...hosts, ...kept])} have the previous one. ${capital(lack)}, or undo the change.`;
  const next = step.startsWith('Config check')
    ? 'The file on disk stays as it is, and confetd tries again every minute. '
    : '';
  if (others.length > 0)
    return `${next}${others.length} other ${others.length === 1 ? 'host takes' : 'hosts take'} this change, so ${lack}.`;
  if (kept.length > 0) return 'No host has the new file. Correct what the output names, or undo the change.';
  if (hosts.length > 1) return `${next}No host takes this change, so correct it or undo it.`;
  return `${next}Correct what the output names, or undo the change.`;
}

/** Names the first few of a list, such as "a, b and 3 more". */
export function few(names: readonly string[]): string {
  const shown = names.length <= 4 ? names : names.slice(0, 3);
  const rest = names.length - shown.length;
  const parts = rest === 0 ? shown : [...shown, `${rest} more`];
  return parts.length < 2 ? parts.join('') : `${parts.slice(0, -1).join(', ')} and ${parts.at(-1)}`;
}

/** The state of everything in one sentence. `isRolling`: a host has its turn, which is known a second before its report. */
export function headingOf(
  views: readonly HostView[],
  problems: readonly Problem[],
  isRolling = false,
): string {
  const silent = views.filter(({ host }) => !host.isAlive).map(({ host }) => host.name);
  const shown = withoutExplained(problems);
  const parts: string[] = [];
  for (const wanted of ['bad', 'hand', 'held'] as const) {
    const alike = shown.filter(({ mark }) => mark === wanted);
    const files = new Set(alike.flatMap(({ dests }) => dests)).size;
    if (files === 0) continue;
    const noun = parts.length > 0 ? '' : files === 1 ? 'file ' : 'files ';
    const more = wanted === 'bad' && shown.length < problems.length ? ' and stopped the rollout' : '';
    parts.push(`${files} ${noun}${happened(wanted, files)} on ${on(alike)}${more}`);
  }
  const broken = problems.filter(({ dests }) => dests.length === 0);
  if (broken.length > 0) parts.push(`the configuration has an error on ${on(broken)}`);
  if (silent.length > 0)
    parts.push(silent.length === 1 ? `host ${silent[0]} is silent` : `${silent.length} hosts are silent`);
  if (parts.length > 0) return capital(parts.join(', '));
  const files = views.reduce((sum, { host }) => sum + (host.report?.total ?? 0), 0);
  if (files === 0) return 'No files yet';
  const place = views.length === 1 ? (views[0]?.host.name ?? '') : `${views.length} hosts`;
  const count = files === 1 ? 'The file is' : `All ${files.toLocaleString('en')} files are`;
  return isRolling || views.some(({ isBehind }) => isBehind)
    ? `A change is being applied on ${place}`
    : `${count} in sync on ${place}`;
}

/** What has become of some files, such as "were edited by hand". */
export function happened(mark: Mark, files: number): string {
  if (mark === 'hand') return files === 1 ? 'was edited by hand' : 'were edited by hand';
  if (mark === 'held') return files === 1 ? 'is held' : 'are held';
  return 'failed';
}

function on(problems: readonly Problem[]): string {
  const hosts = new Set(problems.flatMap((problem) => problem.hosts));
  return hosts.size === 1 ? [...hosts].join() : `${hosts.size} hosts`;
}

export function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
