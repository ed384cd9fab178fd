import type { ProposedKey, Subtree } from '../../backends/index.ts';
import type { Status } from '../../proto/generated/render.ts';
import type { DaemonParts } from '../daemon/index.ts';
import type { ManagedFile } from '../desired/index.ts';
import type { Sandbox } from '../preview/index.ts';

export interface PredictionRequest {
  readonly keys: readonly ProposedKey[];
  /**
   * - `preview` only renders the files.
   * - `check` also asks their services, and runs all of their checks.
   * - `wait` looks for a reason not to store a change whose wait follows. It runs only the checks that the daemon
   *   would run, and ends at the first refusal.
   */
  readonly purpose: 'preview' | 'check' | 'wait';
  /** The caller stores the keys if they pass, so the files that it may not see are examined too. */
  readonly isForWrite?: boolean | undefined;
  /** For a wait: its warnings are failures. */
  readonly strict?: boolean | undefined;
  /** For a wait: only the loss of a last server is a reason. */
  readonly allowsInvalid?: boolean | undefined;
  /** The caller may not have programs run with the daemon's privileges. */
  readonly runsNoCommands?: boolean;
  /** Whether the diffs and errors of sensitive files are shown too. */
  readonly reveal?: boolean;
  /** Who asks, for the log. */
  readonly requester?: object;
  /** For the subtrees of each file, whether the caller may read all their keys. By default, it may. */
  readonly mayRead?: ((files: readonly (readonly Subtree[])[]) => Promise<readonly boolean[]>) | undefined;
}

/** One prediction in progress. */
export interface Context {
  readonly request: PredictionRequest;
  readonly daemon: DaemonParts;
  readonly statusOf: (file: ManagedFile) => Status | undefined;
  /** Replaces the host's sandbox in tests. */
  readonly sandbox: Sandbox | undefined;
  /** Aborted when the caller is gone. */
  readonly signal: AbortSignal;
}

/** Returns the files whose keys the caller may not read. */
export async function findHidden<File extends { readonly subtrees: readonly Subtree[] }>(
  files: readonly File[],
  { mayRead }: PredictionRequest,
): Promise<readonly File[]> {
  if (mayRead === undefined || files.length === 0) return [];
  const isReadable = await mayRead(files.map(({ subtrees }) => subtrees));
  return files.filter((_file, index) => isReadable[index] !== true);
}
