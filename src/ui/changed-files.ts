// Finds out which of the serving host's files a change has altered. The `keys` of a resource only say what its
// template may read, so the host has to render the files before and after the change.

import { type ByteString, Mutex } from '../lib/index.ts';
import { PreviewedFile_Effect as Effect } from '../proto/generated/render.ts';
import { fetchPreview } from './api/render.ts';

const MAX_CACHED = 200;

const cache = new Map<string, readonly string[]>();
/** A host runs one preview or check at a time. With one request at a time, a user's own never waits long. */
const requests = new Mutex();

/** Resolves with the paths of the files; with undefined if the host can't tell, or if the signal aborts first. */
export function fetchChangedFiles(
  keys: readonly ByteString[],
  revision: number,
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  const id = JSON.stringify([revision, keys]);
  return requests.run(async () => {
    if (cache.has(id) || signal.aborted) return cache.get(id);
    const writes = keys.map((key) => ({ key, value: undefined }));
    const { files, more, hidden } = await fetchPreview(writes, revision);
    // A template that can't be rendered is listed whether or not it reads the keys.
    if (more > 0 || files.some(({ effect }) => effect === Effect.FAILED)) return undefined;
    if (files.length === 0 && hidden > 0) return undefined;
    const dests = files.map(({ dest }) => dest);
    if (cache.size >= MAX_CACHED) cache.clear();
    cache.set(id, dests);
    return dests;
  });
}
