import type { RenderPass, RenderWhyResponse } from '../../proto/generated/render.js';
import { call, type Json } from './gateway.js';

export type Pass = Json<RenderPass>;

/** What a host knows about one of its files. */
export type FileDetails = Json<RenderWhyResponse>;

/** Entries in each list of what a file is made from. */
const MAX_LISTED = 20;

/** Asks the serving host about one of its files. */
export function fileDetails(dest: string, limit = MAX_LISTED): Promise<FileDetails> {
  return call<RenderWhyResponse>('/render/why', { dest, limit });
}

/** What can be done about a file that isn't in sync, by the name of the method. */
export type Remedy = 'retry' | 'accept' | 'resume';

/** How often, and how many times, to look whether the host has finished. */
const LOOK_MS = 700;
const MAX_LOOKS = 20;

/** Has the serving host do something about a file. Resolves with what it has come to; undefined if that takes longer. */
export async function remedy(dest: string, what: Remedy, all = false): Promise<Pass | undefined> {
  const [before] = (await fileDetails(dest, 0)).passes ?? [];
  await call(`/render/${what}`, { dest: all ? '' : dest });
  for (let look = 1; look <= MAX_LOOKS; look++) {
    const { passes = [], status } = await fileDetails(dest, 0);
    const [last] = passes;
    if (last !== undefined && last.at !== before?.at && !status?.pending?.startsWith('render')) return last;
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
  return undefined;
}
