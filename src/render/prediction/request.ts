import type { Source, Subtree } from '../../backends/index.ts';
import type { PredictionRequest } from '../../proto/index.ts';
import type { DaemonParts } from '../daemon/index.ts';
import type { Sandbox } from '../preview/index.ts';

/** One prediction in progress. */
export interface Context {
  readonly request: PredictionRequest;
  readonly daemon: DaemonParts;
  readonly source: Pick<Source, 'name' | 'history'>;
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
