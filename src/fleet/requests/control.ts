import { ConfetdError, codeOf, formatDuration, groupBy, messageOf } from '../../lib/index.ts';
import { filesNamed, truncatedList } from '../../lib/text/index.ts';
import type {
  RenderAcceptResponse,
  RenderPauseResponse,
  RenderStatusResponse,
} from '../../proto/generated/render.ts';
import { isProblem, stateName, stateText } from '../../proto/index.ts';
import { truncateMiddle } from '../hosts/bounds.ts';
import type { FleetAnswer, FleetRequest } from './records.ts';
import type { Handler } from './responder.ts';
import type { RequestedRenderer } from './wait.ts';

/** What an operator wants of a host: `pause`, `resume`, `retry` or `accept`. */
export type Control = Omit<FleetRequest<'control'>, 'hosts'>;

/** The operator's calls of a host's API. `dest` is the path of a file, the name of a hook, or undefined for all of them. */
export interface Controls {
  pause(dest: string | undefined, forMs: number, by: string): Promise<RenderPauseResponse>;
  resume(dest: string | undefined): Promise<unknown>;
  retry(dest: string | undefined): Promise<readonly string[]>;
  accept(dest: string | undefined): Promise<RenderAcceptResponse>;
}

const DEFAULT_HOOK_NAME = /^[^/].*#\d+$/;
const MAX_NAMED = 5;
const EVERYTHING = "this host's files and hooks";
/** A file that is pending for longer waits for something else than the keys. */
const WAIT_BEFORE_ACCEPT_MS = 5_000;

const RESULT_POLL_MS = 500;
const MAX_RESULT_POLLS = 24;

/** Returns a host's status after a delay; undefined if nobody waits for it any more. */
type LaterStatus = (delayMs: number) => Promise<RenderStatusResponse | undefined>;

/** What one call has affected. `keptIn`: see `RenderPauseResponse`. */
interface Effect {
  readonly affected: readonly string[];
  readonly keptIn?: string;
}

/** Carries out the controls that arrive through the store. */
export function controlHandler(
  renderer: RequestedRenderer & Controls & { status(): Promise<RenderStatusResponse> },
  sleep: (delayMs: number, signal: AbortSignal) => Promise<void>,
): Handler<'control'> {
  return async (control, revision, signal) => {
    let status = await renderer.status();
    if (control.action === 'accept') {
      // Right after a restore, the files that are about to be blocked may not have seen the keys yet. A hook is accepted
      // at once: another host's accept may start a run meanwhile, whose failure the operator hasn't seen.
      if (!namesHook(control, status)) {
        await renderer.wait(revision, WAIT_BEFORE_ACCEPT_MS, { includesEarlier: true });
        status = await renderer.status();
      }
      if (status.sourceState === 'lost') return undefined;
    }
    if (signal.aborted) return undefined;
    const { state, text } = await applyControl(control, status, renderer, async (delayMs) => {
      await sleep(delayMs, signal);
      return signal.aborted ? undefined : await renderer.status();
    });
    return { state, text: truncateMiddle(text) };
  };
}

/** Carries out a control on the host that has `status`, and says what has happened there. Never rejects. */
export async function applyControl(
  control: Control,
  status: RenderStatusResponse,
  host: Controls,
  laterStatus?: LaterStatus,
): Promise<FleetAnswer<'control'>> {
  if (control.target !== undefined && !status.filesKnown && destsOf(control, status).length === 0)
    return { state: 'failed', text: "the daemon doesn't know all of its files yet: try again" };
  const results: Effect[] = [];
  const edits = remainingEdits(control, status);
  const notes = edits.length === 0 ? '' : `; ${describeEdits(edits)}`;
  let absence: string | undefined;
  for (const dest of destsOf(control, status)) {
    try {
      const effect = await act(control, dest, host);
      results.push({ ...effect, affected: effect.affected.filter((one) => !edits.includes(one)) });
      // A hidden hook of that name is only the second guess.
      if (dest === control.target?.path) break;
    } catch (error) {
      // The command succeeds even if, for example, only some files of a resource were paused.
      if (codeOf(error) === 'not_found') absence ??= messageOf(error);
      else {
        const before = results.length === 0 ? '' : `; ${describe(control, results)}`;
        return { state: 'failed', text: messageOf(error) + before };
      }
    }
  }
  const dests = results.flatMap(({ affected }) => affected);
  if (control.action === 'retry' && control.awaitsResult && laterStatus && dests.length > 0) {
    const { state, text } = await awaitRetry(dests, status, laterStatus);
    return { state, text: text + notes };
  }
  if (results.length > 0) return { state: 'done', text: describe(control, results) + notes };
  const known = [...status.resources.map(({ dest }) => dest), ...status.hooks.map(({ name }) => name)];
  const hint = known.length === 0 ? '' : `; there are: ${truncatedList(known, MAX_NAMED)}`;
  return {
    state: 'absent',
    text: (absence ?? `has no file or hook ${control.target?.argument}${hint}`) + notes,
  };
}

/** Follows the files and hooks of a retry until each is up to date or has failed once more, or the time is up. */
async function awaitRetry(
  dests: readonly string[],
  before: RenderStatusResponse,
  laterStatus: LaterStatus,
): Promise<FleetAnswer<'control'>> {
  const earlier = attemptsIn(before);
  let results: ReadonlyMap<string, readonly string[]> = new Map([['retrying', dests]]);
  let hasFailed = false;
  for (let polls = 0, isOver = false; polls < MAX_RESULT_POLLS && !isOver; polls++) {
    const status = await laterStatus(RESULT_POLL_MS).catch(() => undefined);
    if (status === undefined) break;
    const attempts = attemptsIn(status);
    results = groupBy(dests, (dest) => {
      const { state = 'unknown', failures = 0 } = attempts.get(dest) ?? {};
      if (state === 'up_to_date') return 'up to date now';
      const isAgain = state === 'failed' && failures > (earlier.get(dest)?.failures ?? 0);
      return isAgain ? 'failed again' : `still ${stateText(state)}`;
    });
    hasFailed = dests.some((dest) => isProblem(attempts.get(dest)?.state ?? 'pending'));
    isOver = !results.has('still failed') && !results.has('still pending');
  }
  const parts = [...results].map(([result, names]) => `${result}: ${truncatedList(names, MAX_NAMED)}`);
  return { state: hasFailed ? 'failed' : 'done', text: parts.join('; ') };
}

function attemptsIn({ resources, hooks }: RenderStatusResponse) {
  const all = [...resources, ...hooks.map((hook) => ({ ...hook, dest: hook.name, failedReloads: 0 }))];
  return new Map(
    all.map((one) => [
      one.dest,
      { state: stateName(one.status), failures: one.failures + one.failedReloads },
    ]),
  );
}

/** The files of a control whose emergency edit it doesn't end. Of all edits, only those have `resume` as a remedy. */
function remainingEdits(control: Control, status: RenderStatusResponse): readonly string[] {
  const { action, target } = control;
  if (action === 'pause' || (action !== 'retry' && target !== undefined)) return [];
  const named = target && new Set(destsOf(control, status));
  return status.resources.flatMap(({ dest, status: { reason, warnings = [] } = {} }) => {
    const edit = [reason, ...warnings].find((one) => one?.code === 'Modified');
    return edit?.steps.some(({ command }) => command === 'resume') && named?.has(dest) !== false ? dest : [];
  });
}

function describeEdits(dests: readonly string[]): string {
  const [verb, file] = dests.length === 1 ? ['stays', dests[0]] : ['stay', 'FILE'];
  return `${truncatedList(dests, MAX_NAMED)} ${verb} blocked by an edit by hand: \`confetctl resume ${file}\` discards it`;
}

function namesHook({ target }: Control, { hooks }: RenderStatusResponse): boolean {
  return hooks.some(({ name }) => name === target?.argument);
}

function destsOf(control: Control, status: RenderStatusResponse): readonly (string | undefined)[] {
  if (control.target === undefined) return [undefined];
  const { argument, path } = control.target;
  if (namesHook(control, status)) return [argument];
  const dests = filesNamed(status.resources, argument, path).map(({ dest }) => dest);
  if (dests.length > 0) return dests;
  // The status omits what has keys that the user may not read. The daemon decides what the user may do with that.
  if (status.hiddenHooks > 0 && DEFAULT_HOOK_NAME.test(argument)) return [argument];
  const mayBeHook = status.hiddenHooks > 0 && !argument.includes('/');
  return [...(status.hidden > 0 ? [path] : []), ...(mayBeHook ? [argument] : [])];
}

async function act(
  { action, forMs = 0, by = '' }: Control,
  dest: string | undefined,
  host: Controls,
): Promise<Effect> {
  switch (action) {
    case 'pause':
      return { affected: [dest ?? EVERYTHING], keptIn: (await host.pause(dest, forMs, by)).keptIn };
    case 'resume':
      await host.resume(dest);
      return { affected: [dest ?? EVERYTHING] };
    case 'retry':
      return { affected: await host.retry(dest) };
    case 'accept': {
      const { dests, effect } = await host.accept(dest);
      if (effect === '') return { affected: dests };
      if (dests.length === 0) throw new ConfetdError('not_found', `nothing to accept: ${effect}`);
      return { affected: [`${dest} (${effect})`] };
    }
  }
}

function describe({ action, forMs = 0 }: Control, effects: readonly Effect[]): string {
  const affected = effects.flatMap((effect) => effect.affected);
  const keptIn = effects[0]?.keptIn;
  const list = truncatedList(affected, MAX_NAMED);
  switch (action) {
    case 'pause':
      return `paused${forMs === 0 ? '' : ` for ${formatDuration(forMs)}`}: ${list}${keptIn ? ` (the pause is kept in ${keptIn}, which a new container has only on a volume)` : ''}`;
    case 'resume':
      return `resumed: ${list}`;
    case 'retry':
      return affected.length === 0 ? 'nothing to retry' : `retrying: ${list}`;
    case 'accept':
      return affected.length === 0 ? 'nothing to accept' : `accepted: ${list}`;
  }
}
