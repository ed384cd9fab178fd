import * as v from 'valibot';
import { cleanKey } from '../../backends/index.ts';
import { FINDINGS } from '../../grading/index.ts';
import { parseServerAddress } from '../../lib/index.ts';
import type { PossibleReads } from '../../proto/generated/render.ts';
import { fitsInWait } from '../../proto/index.ts';
import type { KeyReads } from '../../render/hooks/index.ts';
import type { Entry } from '../api.ts';
import { isHostPattern } from '../hosts/host-pattern.ts';
import { ProblemSchema } from '../hosts/problem.ts';
import { AuthorSchema, RevisionSchema } from '../records/parse.ts';
import { ControlAnswerSchema } from './control-answer.ts';

/**
 * Whether an answer is that of the process which has the host's name now. One from before the `alive` key was written
 * may be that of another host of the same name.
 */
export function isCurrentAnswer(
  answer: Pick<Entry, 'modRevision'>,
  alive: Pick<Entry, 'modRevision'> | undefined,
): boolean {
  return answer.modRevision > (alive?.modRevision ?? 0);
}

/** Selects the hosts that are to answer; see `hostMatcher`. */
const HostsSchema = v.optional(v.pipe(v.string(), v.check(isHostPattern)), '');

/** As long as a path can be on Linux. */
const ShortTextSchema = v.pipe(v.string(), v.maxLength(4_096));

const WaitRequestSchema = v.object({
  hosts: HostsSchema,
  /** The last revision to wait for; by default, that of the request. */
  revision: v.optional(RevisionSchema),
  /** As in `RenderWaitRequest`. Without it, the wait concerns all files and hooks. */
  change: v.optional(
    v.object({
      keys: v.pipe(
        v.array(v.string()),
        v.check((keys) => fitsInWait(keys)),
      ),
      since: RevisionSchema,
      skipsHooks: v.optional(v.boolean()),
    }),
  ),
  /** A host answers only when it has loaded the conf.d and the templates that have this digest. */
  digest: v.optional(ShortTextSchema),
  /** The servers that the `change` has put into service have to be up, and a drain has to leave each backend one that is. */
  strict: v.optional(v.boolean()),
});

const WaitAnswerSchema = v.object({
  /** The most severe state of the files and hooks that the wait concerns; `pending` while a server isn't up. */
  state: v.picklist(['pending', 'failed', 'blocked', 'paused', 'up_to_date']),
  /** Complete, unlike the messages. One that only a newer version knows counts as a failure. */
  findings: v.optional(v.array(v.fallback(v.picklist(FINDINGS), 'failed'))),
  /** The first problems, the most severe first, and the first warnings. `more` is the number of the others. */
  problems: v.optional(v.array(ProblemSchema)),
  warnings: v.optional(v.array(ProblemSchema)),
  more: v.optional(v.number()),
  /** The first files that the revision has changed (see `RenderedFile`), and the first hooks that have run for a change. */
  files: v.optional(
    v.array(
      v.object({
        dest: v.string(),
        revision: RevisionSchema,
        latencyMs: v.optional(v.number()),
        activation: v.optional(v.string()),
        removed: v.optional(v.boolean()),
      }),
    ),
  ),
  hooks: v.optional(v.array(v.string())),
  /** As in `RenderWaitResponse`. */
  latencyMs: v.optional(v.number()),
  /** How the change's files took effect (see `RenderedFile`); `reloaded` if they differ. */
  activation: v.optional(v.picklist(['updated', 'reloaded'])),
  /** `true` if nothing on the host reads any key of the change. Otherwise, the keys that are unread as a `KeyBitmap`. */
  unread: v.optional(v.union([v.literal(true), v.string()])),
  /** `RenderWaitResponse.possible_reads` as a `KeyBitmap`. */
  possiblyRead: v.optional(v.string()),
  /** `RenderWaitResponse.near_misses` as a `KeyBitmap`. */
  nearlyRead: v.optional(v.string()),
  /** As in `RenderWaitResponse`. */
  isAllExcluded: v.optional(v.boolean()),
});

/** What a hook asks before it runs once for the cluster. Without a `change`, it concerns all files. */
const FilesRequestSchema = v.object({
  hosts: HostsSchema,
  revision: RevisionSchema,
  change: WaitRequestSchema.entries.change,
  /** No host's files read the keys, so a host whose broken template or resource may be meant to is stuck. */
  isUnread: v.optional(v.boolean()),
});

const FilesAnswerSchema = v.object({
  state: v.picklist(['pending', 'applied']),
  /** A file has failed, or is blocked or paused. */
  isStuck: v.optional(v.boolean()),
  unread: WaitAnswerSchema.entries.unread,
  possiblyRead: WaitAnswerSchema.entries.possiblyRead,
});

const ControlRequestSchema = v.object({
  hosts: HostsSchema,
  action: v.picklist(['pause', 'resume', 'retry', 'accept']),
  /** The command's FILE or HOOK, as given and as an absolute path. Without a target, the action is for all of them. */
  target: v.optional(v.object({ argument: ShortTextSchema, path: ShortTextSchema })),
  /** As in `RenderPauseRequest`. */
  forMs: v.optional(v.pipe(v.number(), v.finite(), v.minValue(0))),
  by: v.optional(AuthorSchema),
  /** The answer to a retry says how that has ended. Release 0.2.0 ignores this, and answers at once. */
  awaitsResult: v.optional(v.boolean()),
});

export const MAX_DRAIN_ADDRESSES = 256;

/** A wait, after which the host's load balancers have to be done with some servers. */
const DrainRequestSchema = v.object({
  ...WaitRequestSchema.entries,
  /** Each is `HOST:PORT`. */
  addresses: v.pipe(
    v.array(
      v.pipe(
        v.string(),
        v.check((text) => parseServerAddress(text) !== undefined),
      ),
    ),
    v.minLength(1),
    v.maxLength(MAX_DRAIN_ADDRESSES),
  ),
  /** The servers are stopped whatever the answer is. So a host reports a failure only once their connections are closed. */
  stopsAnyway: v.optional(v.boolean()),
});

const DrainAnswerSchema = v.object({
  /** As in `HostDrainState`, `unapplied` if the wait has failed, or `outage` if the drain has caused `downBackends`. */
  state: v.picklist(['pending', 'drained', 'unconcerned', 'routed', 'unobservable', 'unapplied', 'outage']),
  reason: v.optional(v.string()),
  connections: v.optional(v.number()),
  /** As in `HostDrainState`, with `drained`. */
  unlisted: v.optional(v.array(v.string())),
  unconfirmed: v.optional(v.array(v.string())),
  /** Lists the backends that had one of the servers, are still in use, and have no server that is up. */
  downBackends: v.optional(v.string()),
  /** With `pending` and `stopsAnyway`: why the drain is going to fail. */
  failure: v.optional(v.string()),
  /** The outcome of the wait, once there is one. */
  applied: v.optional(WaitAnswerSchema),
});

/** The answer to a request of any kind that doesn't match its schema. */
export const RefusalSchema = v.object({ state: v.literal('refused') });
export type Refusal = v.InferOutput<typeof RefusalSchema>;

/** Whether an answer only says what the host waits for. It replaces that with others until it has a result. */
export function isPending(answer: { readonly state: string }): boolean {
  return answer.state === 'pending';
}

export const SCHEMAS = {
  drain: { request: DrainRequestSchema, answer: DrainAnswerSchema },
  wait: { request: WaitRequestSchema, answer: WaitAnswerSchema },
  files: { request: FilesRequestSchema, answer: FilesAnswerSchema },
  control: { request: ControlRequestSchema, answer: ControlAnswerSchema },
};

export type RequestKind = keyof typeof SCHEMAS;
export type FleetRequest<Kind extends RequestKind> = v.InferOutput<(typeof SCHEMAS)[Kind]['request']>;
export type FleetAnswer<Kind extends RequestKind> = v.InferOutput<(typeof SCHEMAS)[Kind]['answer']>;

/** One bit for each of the keys of a request, in base64. */
export type KeyBitmap = string;

export function toKeyBitmap(keys: readonly string[], isSet: (key: string) => boolean): KeyBitmap {
  const bytes = Buffer.alloc(Math.ceil(keys.length / 8));
  for (const [index, key] of keys.entries())
    if (isSet(key)) bytes[index >> 3] = (bytes[index >> 3] ?? 0) | (1 << (index % 8));
  return bytes.toString('base64');
}

/** Sets the bits of the keys that have one of these names. */
export function bitmapOfNames(keys: readonly string[], names: readonly string[]): KeyBitmap {
  const set = new Set(names);
  return toKeyBitmap(keys, (key) => set.has(cleanKey(key)));
}

/** The fields of an answer that say which of a request's keys a host doesn't read. */
export function encodeReads(
  keys: readonly string[],
  { unread, unreadKeys, possibleReads }: KeyReads,
): Pick<FleetAnswer<'wait'>, 'unread' | 'possiblyRead'> {
  return {
    ...((unread || unreadKeys.length > 0) && { unread: unread || bitmapOfNames(keys, unreadKeys) }),
    ...(possibleReads && { possiblyRead: bitmapOfNames(keys, possibleReads.keys) }),
  };
}

export function possibleReadsOf(
  keys: readonly string[],
  { possiblyRead }: Pick<FleetAnswer<'wait'>, 'possiblyRead'>,
): PossibleReads | undefined {
  if (possiblyRead === undefined) return undefined;
  const bytes = Buffer.from(possiblyRead, 'base64');
  return { keys: keys.filter((_key, index) => hasBit(bytes, index)).map(cleanKey) };
}

/** Those of a request's keys that no host reads, by these answers. */
export function unreadByAll(
  keys: readonly string[],
  answers: readonly Pick<FleetAnswer<'wait'>, 'unread'>[],
): string[] {
  const bitmaps = [...new Set(answers.map(({ unread = '' }) => unread))]
    .filter((unread) => unread !== true)
    .map((bitmap) => Buffer.from(bitmap, 'base64'));
  return keys.filter((_key, index) => bitmaps.every((bytes) => hasBit(bytes, index)));
}

/** Those of a request's keys that are a near miss on some host. */
export function nearlyReadByAny(
  keys: readonly string[],
  answers: readonly Pick<FleetAnswer<'wait'>, 'nearlyRead'>[],
): string[] {
  const bitmaps = [...new Set(answers.flatMap(({ nearlyRead }) => nearlyRead ?? []))].map((bitmap) =>
    Buffer.from(bitmap, 'base64'),
  );
  return keys.filter((_key, index) => bitmaps.some((bytes) => hasBit(bytes, index)));
}

function hasBit(bytes: Buffer, index: number): boolean {
  return ((bytes[index >> 3] ?? 0) & (1 << (index % 8))) !== 0;
}
