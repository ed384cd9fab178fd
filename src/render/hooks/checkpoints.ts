import { hash } from 'node:crypto';
import * as v from 'valibot';
import type { SourcePosition, StateFiles } from '../../backends/index.ts';
import { HOOKS_FILE, Mutex, messageOf, STATE_FILE_VERSIONS } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import { parseJson } from '../../lib/text/index.ts';
import { type Hook, isNamed } from '../confdir/index.ts';
import { GAP_CAUSES, type Gap } from './input.ts';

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
export type PartialRevision = Readonly<v.InferOutput<typeof PartialSchema>>;
const PartialSchema = v.object({ revision: v.number(), count: v.number(), digest: v.number() });

export const AttemptCountSchema = v.object({
  /** The change that the runs were for, or the first one of a batch. */
  origin: v.string(),
  revision: v.number(),
  /** The runs that have begun, and not succeeded. */
  runs: v.number(),
  /** How many of them were before the last `retry`, and so don't count towards the limit. */
  forgiven: v.number(),
  /** With `once = "cluster"`: the earlier changes of the same revision. */
  partial: v.optional(PartialSchema),
});

/** See `Attempts`. */
export type AttemptCount = v.InferOutput<typeof AttemptCountSchema>;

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
export const LOST_RECORD: HookRecord = {
  id: '',
  name: '',
  command: '',
  keys: '',
  checkpoint: LOST_CHECKPOINT,
};

/** Like {@link LOST_RECORD}, if there is no file: this is either the very first start, or that of a new container. */
export const FIRST_START_RECORD: HookRecord = { ...LOST_RECORD, id: 'first start' };

/** Returns a checkpoint from which a hook starts even if its keys seem lost. */
export function accepted(checkpoint: Checkpoint): Checkpoint {
  return { ...checkpoint, guard: checkpoint.guard && { ...checkpoint.guard, isAccepted: true } };
}

/** What identifies a hook across edits of conf.d. */
export interface HookIdentity {
  /** `Hook.defaultName`. */
  readonly name: string;
  /** The setting `name`. */
  readonly givenName?: string | undefined;
  /** Digests, because a command or a URL may contain a token. */
  readonly command: string;
  readonly keys: string;
}

/** What a hook keeps across restarts and edits of conf.d. */
export interface HookProgress {
  /** Names the hook's pause, and never changes. It begins as the default name, unless another hook has that ID. */
  readonly id: string;
  /** Undefined until a new hook has seen the source. */
  readonly checkpoint?: Checkpoint | undefined;
  /** The last gap that the command didn't run for, until an operator accepts it. */
  readonly skippedGap?: Gap | undefined;
  readonly attempts?: AttemptCount | undefined;
}

export type HookRecord = HookIdentity & HookProgress;

export function identityOf(hook: Hook): HookIdentity {
  const { name, defaultName, target, subtrees, patterns = subtrees } = hook;
  return {
    name: defaultName,
    givenName: isNamed(hook) ? name : undefined,
    command: digest(target),
    keys: digest(patterns.toSorted()),
  };
}

function digest(value: unknown): string {
  return hash('sha256', JSON.stringify(value)).slice(0, 16);
}

/**
 * The fields by which a hook is matched with its predecessor, the most reliable first. The default name alone comes
 * last: it contains the hook's number in its file, which changes when another hook is inserted above it.
 */
const MATCHES: readonly (readonly (keyof HookIdentity)[])[] = [
  ['givenName', 'command', 'keys'],
  ['name', 'command', 'keys'],
  ['command', 'keys'],
  ['givenName'],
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
          fields.every((field) => identity[field] !== undefined && other[field] === identity[field]) &&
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
  version: v.picklist([1, 2]),
  hooks: v.array(
    v.object({
      id: v.optional(v.string()),
      name: v.string(),
      givenName: v.optional(v.string()),
      command: v.string(),
      keys: v.string(),
      checkpoint: v.optional(
        v.object({
          ...PositionSchema.entries,
          subtrees: v.array(v.string()),
          guard: v.optional(
            v.object({ populated: v.array(v.string()), blockage: v.optional(BlockageSchema) }),
          ),
          partial: v.optional(PartialSchema),
        }),
      ),
      skippedGap: v.optional(v.object({ cause: v.picklist(GAP_CAUSES), revision: v.number() })),
      attempts: v.optional(AttemptCountSchema),
    }),
  ),
});

function serialize(hooks: readonly HookRecord[]): string {
  return `${JSON.stringify({ version: STATE_FILE_VERSIONS[HOOKS_FILE], hooks })}\n`;
}

export interface StartSettings {
  /** `--accept-source` */
  readonly acceptsSource?: boolean | undefined;
  /** Whether an earlier process may have run the hooks although no checkpoints are there, as in a new container. */
  readonly mayLoseState?: boolean | undefined;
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

  async load({ acceptsSource, mayLoseState }: StartSettings): Promise<readonly HookRecord[]> {
    // A file that can't be read counts as damaged, not as missing: hooks then get a gap, instead of starting like new
    // ones.
    const text = await this.#stateFiles.readText(HOOKS_FILE).catch(() => '');
    if (text === undefined && !mayLoseState) return [];
    // A lost file is written even without hooks, so that the next process doesn't take its state for lost too.
    this.#saved = text ?? '';
    if (text === undefined) return [FIRST_START_RECORD];
    const parsed = v.safeParse(FileSchema, parseJson(text));
    if (parsed.success)
      return parsed.output.hooks.map(({ id, checkpoint, ...hook }) => ({
        ...hook,
        // Version 1 has no IDs, and its pauses have the names of their hooks.
        id: id ?? hook.name,
        checkpoint: acceptsSource ? checkpoint && accepted(checkpoint) : checkpoint,
      }));
    this.#log.warn({}, `${HOOKS_FILE} in the state directory can't be read: hooks may have missed changes`);
    return [LOST_RECORD];
  }

  /** Never rejects, but resolves with false: with an outdated checkpoint, a hook only gets some events twice. */
  save(records: () => readonly HookRecord[]): Promise<boolean> {
    return this.#mutex.run(async () => {
      const text = serialize(records());
      if (text === this.#saved) return true;
      try {
        await this.#stateFiles.saveText(HOOKS_FILE, text);
        this.#saved = text;
        return true;
      } catch (error) {
        const message = `the positions of hooks can't be saved, so a restart may repeat or miss changes: ${messageOf(error)}`;
        this.#log.error({}, message);
        return false;
      }
    });
  }
}
