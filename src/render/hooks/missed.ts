import { type History, inSubtrees } from '../../backends/index.ts';
import { type HookKeys, isHookKey } from './keys.ts';

/** A hook that is new, or has new keys, gets no change up to `revision`, except in the `subtrees` that it had before. */
interface HookStart {
  readonly revision: number;
  readonly subtrees: readonly string[];
}

/** The revisions from `since` to `revision`. `keys` is empty if the caller hasn't named the keys that they changed. */
export interface RevisionsOfChange {
  readonly since: number;
  readonly revision: number;
  readonly keys: readonly string[];
}

/** Whether a change has altered a key of the hook before the hook's start, so that the hook never gets it. */
export async function precedesStart(
  { since, revision, keys }: RevisionsOfChange,
  hook: HookKeys,
  start: HookStart,
  history: History,
  signal: AbortSignal,
): Promise<boolean> {
  const last = Math.min(revision, start.revision);
  // Revision 1 is the empty store. Callers name it if the keys already had their values.
  if (since <= 1 || since > last) return false;
  const isNewKey = (key: string): boolean => isHookKey(hook, key) && !inSubtrees(start.subtrees, key);
  if (keys.length > 0 && !keys.some(isNewKey)) return false;
  const valuesAt = async (at: number): Promise<ReadonlyMap<string, string>> => {
    const { pairs } = await history.loadAt(hook.subtrees, at, signal);
    return new Map(pairs.filter(({ key }) => isNewKey(key)).map(({ key, value }) => [key, value]));
  };
  try {
    const [before, after] = await Promise.all([valuesAt(since - 1), valuesAt(last)]);
    return before.size !== after.size || [...after].some(([key, value]) => before.get(key) !== value);
  } catch {
    // The history is compacted or can't be read, so nothing shows that the hook has missed nothing.
    return true;
  }
}
