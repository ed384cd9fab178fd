import * as v from 'valibot';
import { withoutVolatile } from '../../lib/text/index.ts';
import {
  type Reason,
  type RenderStatusResponse,
  type Status,
  Status_State,
} from '../../proto/generated/render.ts';
import { isProblem, MAX_LISTED_PENDING, STATES, type State, stateName } from '../../proto/index.ts';
import { listOf } from './bounds.ts';
import { EntrySchema, type ListEntry, listEntries } from './entries.ts';
import { countedState, PROBLEM_STATES } from './problem.ts';
import { CountSchema } from './summary.ts';

export const HostDetailsSchema = v.object({
  /** The host's problems, warnings and pending changes, the most severe first. */
  list: v.optional(listOf(EntrySchema), []),
  /** How many entries the list leaves out, and their most severe state. Absent if the host is too old to have a list. */
  unlisted: v.optional(v.object({ count: CountSchema, state: v.optional(v.picklist(PROBLEM_STATES)) })),
  /** The numbers of all files and hooks that aren't up to date. */
  counts: v.object({ failed: CountSchema, blocked: CountSchema, paused: CountSchema, pending: CountSchema }),
  hookCount: CountSchema,
});
/** The record `details/NAME`: why a host isn't up to date, and its warnings. */
export type HostDetails = Readonly<Omit<v.InferOutput<typeof HostDetailsSchema>, 'list'>> & {
  readonly list: readonly ListEntry[];
};

/** The details of a host that has none. */
export const NO_DETAILS: HostDetails = {
  list: [],
  unlisted: { count: 0 },
  counts: { failed: 0, blocked: 0, paused: 0, pending: 0 },
  hookCount: 0,
};

/** With these bounds, the record has about 100 KB at most, and many entries of one kind don't displace all others. */
const MAX_ENTRIES = 40;
const MAX_OF_KIND: Readonly<Record<string, number>> = { file: MAX_LISTED_PENDING, hook: 10 };
const MAX_OF_CODE = 5;

/** The entries that a host reports, before they are bounded. */
export function reportedEntries(status: RenderStatusResponse): readonly ListEntry[] {
  const resources = status.resources.map(asReported);
  return listEntries({ ...status, resources, hooks: status.hooks.map(asReported) }).filter(isReported);
}

/** Each member says the same about the whole cluster. A warning about the setup is only for those who may read all keys. */
export function isReported({ scope, reason }: ListEntry): boolean {
  return scope !== 'cluster' && reason.code !== 'HostWarning';
}

/** The details have no timestamps or countdowns of their own, so they only change when the status does. */
export function buildDetails(entries: readonly ListEntry[], unlistedPending = 0): HostDetails {
  const sizes = new Map<string, number>();
  const list: ListEntry[] = [];
  const others: ListEntry[] = [];
  for (const entry of entries) {
    const kind = entry.name !== undefined ? 'file' : entry.hookState ? 'hook' : entry.reason.code;
    const size = sizes.get(kind) ?? 0;
    sizes.set(kind, size + 1);
    (size < (MAX_OF_KIND[kind] ?? MAX_OF_CODE) && list.length < MAX_ENTRIES ? list : others).push(entry);
  }
  const state = others[0] ? countedState(others[0]) : unlistedPending > 0 && 'pending';
  const count = (state: State): number =>
    entries.filter((one) => one.name !== undefined && one.state === state).length;
  return {
    list,
    unlisted: { count: others.length + unlistedPending, ...(state && { state }) },
    counts: {
      failed: count('failed'),
      blocked: count('blocked'),
      paused: count('paused'),
      pending: count('pending') + unlistedPending,
    },
    hookCount: sizes.get('hook') ?? 0,
  };
}

/** Adds the empty lists that confetd 0.2.0 requires. That release takes its exit code from `unlistedProblem`. */
export function storedDetails(details: HostDetails): object {
  const states = details.list.flatMap((one) => (one.scope ? [] : countedState(one)));
  const unlistedProblem = STATES.filter(isProblem).find((state) => states.includes(state));
  return { ...details, files: [], hooks: [], errors: [], warnings: [], skipped: [], unlistedProblem };
}

/** Returns a text that is equal for equivalent details. It omits what varies when a failure repeats, such as times. */
export function detailsFingerprint(details: HostDetails): string {
  return JSON.stringify(details, (key, value: unknown) =>
    key === 'message' && typeof value === 'string' ? withoutVolatile(value) : value,
  );
}

/** A problem counts as pending while a newer change is tried, so that no report blames that change for it. */
export function reportedState(status: Status | undefined): State {
  return status?.triesNewerChange ? 'pending' : stateName(status);
}

/** Gives a file or a hook its {@link reportedState}. */
function asReported<Item extends { readonly status?: Status | undefined }>(item: Item): Item {
  const { status } = item;
  if (!status?.triesNewerChange) return item;
  const message = `is trying a newer change after ${status.reason?.code}`;
  // Entries read only a `CommonReason`. The web page runs this too, and lacks the codecs that `fromPartial` would bundle.
  const reason = { code: 'Applying', message } as Reason;
  return { ...item, status: { ...status, state: Status_State.PENDING, reason } };
}
