import { hash } from 'node:crypto';
import * as v from 'valibot';
import type { SourcePosition, StateFiles } from '../../backends/index.js';
import { HOOKS_FILE, Mutex, messageOf } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import { parseJson } from '../../lib/text/index.js';
import type { Hook } from '../confdir/index.js';
import { GAP_CAUSES } from './input.js';

/** A hook has received all changes of `subtrees` up to this position. */
export interface Checkpoint extends SourcePosition {
  /**
   * Shows which entries of `keys` were added later, so that the hook doesn't get their changes from before that edit.
   */
  readonly subtrees: readonly string[];
  readonly guard?: GuardState | undefined;
  /**
   * The changes of the next revision that the hook has received too. A hook without `batch` runs once for each key of a
   * transaction, and a restart in the middle would otherwise repeat the runs that have succeeded.
   */
  readonly partial?: PartialRevision | undefined;
}

/** The first `count` changes of a revision. The digest of their keys shows whether a source repeats them in that order. */
export interface PartialRevision {
  readonly revision: number;
  readonly count: number;
  readonly digest: number;
}

const LossSchema = v.object({
  /** The guard. `vanished`: the source may have lost the keys. `tooFew`: `min_entries`. */
  kind: v.picklist(['vanished', 'tooFew']),
  /** The origin of the layer that had the keys. */
  origin: v.string(),
  keys: v.pipe(v.array(v.string()), v.readonly()),
});

/** Keys whose deletion a guard keeps from a hook. */
export type Loss = v.InferOutput<typeof LossSchema>;

const PositionSchema = v.object({
  origin: v.string(),
  revision: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
  restoredAt: v.optional(v.number()),
});

const BlockageSchema = v.object({
  /** How far the source has been read. `losses` is the state at this position. */
  received: PositionSchema,
  losses: v.pipe(v.array(LossSchema), v.readonly()),
  gap: v.picklist(GAP_CAUSES),
});

export type SavedBlockage = v.InferOutput<typeof BlockageSchema>;

/** What the guards of a hook must remember across a restart. */
export interface GuardState {
  /**
   * The entries of `keys` that have keys, as far as the hook knows. If one of them is empty at the next start, its keys
   * may have been lost. An entry that has always been empty is no reason for a block.
   */
  readonly populated: readonly string[];
  /** Set while the hook is blocked. The checkpoint then stays at the position before the keys were lost. */
  readonly blockage?: SavedBlockage | undefined;
  /** Ends a block at the start: see {@link accepted}. Never read from the file. */
  readonly isAccepted?: boolean;
}

/** Where hooks start if the file of checkpoints is lost. No store has this origin, so they are notified of a gap. */
export const LOST_CHECKPOINT: Checkpoint = { origin: '', revision: 0, subtrees: [] };

/** Stands in for the lost records of all hooks, until all of conf.d has been loaded. It matches no hook. */
export const LOST_RECORD: HookRecord = { name: '', command: '', keys: '', checkpoint: LOST_CHECKPOINT };

/** Returns a checkpoint from which a hook starts even if its keys seem lost. */
export function accepted(checkpoint: Checkpoint): Checkpoint {
  return { ...checkpoint, guard: checkpoint.guard && { ...checkpoint.guard, isAccepted: true } };
}

/** What identifies a hook across edits of conf.d. */
export interface HookIdentity {
  readonly name: string;
  /** Digests, because a command or a URL may contain a token. */
  readonly command: string;
  readonly keys: string;
}

export interface HookRecord extends HookIdentity {
  readonly checkpoint: Checkpoint;
}

export function identityOf({ name, target, subtrees, patterns = subtrees }: Hook): HookIdentity {
  return { name, command: digest(target), keys: digest(patterns.toSorted()) };
}

function digest(value: unknown): string {
  return hash('sha256', JSON.stringify(value)).slice(0, 16);
}

/**
 * The fields by which a hook is matched with its predecessor, the most reliable first. The name alone comes last: it
 * contains the hook's number in its file, which changes when another hook is inserted above it.
 */
const MATCHES: readonly (readonly (keyof HookIdentity)[])[] = [
  ['name', 'command', 'keys'],
  ['command', 'keys'],
  ['name', 'keys'],
  ['name', 'command'],
  ['keys'],
  ['command'],
  ['name'],
];

/**
 * Finds the predecessor of each hook that was kept, renamed or redefined. New hooks have none. A predecessor whose file
 * can't be loaded may yet return, so it isn't given to a hook that has only one field in common with it.
 */
export function matchHooks<Previous extends HookIdentity>(
  hooks: readonly Hook[],
  previous: readonly Previous[],
  isUnloaded: (previous: Previous) => boolean,
): ReadonlyMap<Hook, Previous> {
  const identities = new Map(hooks.map((hook) => [hook, identityOf(hook)]));
  const unmatched = new Set(previous);
  const matched = new Map<Hook, Previous>();
  for (const fields of MATCHES) {
    for (const [hook, identity] of identities) {
      const found = [...unmatched].find(
        (other) =>
          fields.every((field) => other[field] === identity[field]) &&
          (fields.length > 1 || !isUnloaded(other)),
      );
      if (found === undefined) continue;
      matched.set(hook, found);
      unmatched.delete(found);
      identities.delete(hook);
    }
  }
  return matched;
}

const FileSchema = v.object({
  version: v.literal(1),
  hooks: v.array(
    v.object({
      name: v.string(),
      command: v.string(),
      keys: v.string(),
      checkpoint: v.object({
        ...PositionSchema.entries,
        subtrees: v.array(v.string()),
        guard: v.optional(v.object({ populated: v.array(v.string()), blockage: v.optional(BlockageSchema) })),
        partial: v.optional(v.object({ revision: v.number(), count: v.number(), digest: v.number() })),
      }),
    }),
  ),
});

function serialize(hooks: readonly HookRecord[]): string {
  return `${JSON.stringify({ version: 1, hooks })}\n`;
}

/** The checkpoints of all hooks, in one file, so that a rename is a single atomic write. */
export class CheckpointFile {
  readonly #stateFiles: StateFiles;
  readonly #log: Log;
  readonly #mutex = new Mutex();
  #saved = serialize([]);

  constructor(stateFiles: StateFiles, log: Log) {
    this.#stateFiles = stateFiles;
    this.#log = log;
  }

  /** Resolves with `lost` if the file can't be used, or is missing and may have existed. For the settings, see `HookSetDeps`. */
  async load({
    acceptsSource,
    mayLoseState,
  }: {
    readonly acceptsSource?: boolean | undefined;
    readonly mayLoseState?: boolean | undefined;
  }): Promise<readonly HookRecord[] | 'lost'> {
    // A file that can't be read counts as damaged, not as missing: hooks then get a gap, instead of starting like new
    // ones.
    const text = await this.#stateFiles.readText(HOOKS_FILE).catch(() => '');
    if (text === undefined && !mayLoseState) return [];
    // A lost file is written even without hooks, so that the next process doesn't take its state for lost too.
    this.#saved = text ?? '';
    if (text === undefined) return 'lost';
    const parsed = v.safeParse(FileSchema, parseJson(text));
    if (parsed.success)
      return parsed.output.hooks.map((hook) =>
        acceptsSource ? { ...hook, checkpoint: accepted(hook.checkpoint) } : hook,
      );
    this.#log.warn({}, `${HOOKS_FILE} in the state directory can't be read: hooks may have missed changes`);
    return 'lost';
  }

  /** Never rejects: with an outdated checkpoint, a hook only gets some events twice. */
  save(records: () => readonly HookRecord[]): Promise<void> {
    return this.#mutex.run(async () => {
      const text = serialize(records());
      if (text === this.#saved) return;
      try {
        await this.#stateFiles.saveText(HOOKS_FILE, text);
        this.#saved = text;
      } catch (error) {
        const message = `the positions of hooks can't be saved, so a restart may repeat or miss changes: ${messageOf(error)}`;
        this.#log.error({}, message);
      }
    });
  }
}
