import * as v from 'valibot';
import { inSubtrees } from '../../render/backends/index.js';
import { limitJsonLength, listOf, StringsSchema, widenSubtrees } from './bounds.js';
import type { ReportedStatus } from './status.js';

export const HostResourcesSchema = v.object({
  /** Sorted by path. That of a `for_each` has its placeholders, so that new items don't change the record. */
  files: listOf(v.object({ dest: v.string(), subtrees: StringsSchema, forEach: v.optional(v.boolean()) })),
  hooks: listOf(v.object({ name: v.string(), subtrees: StringsSchema })),
  /** Some files or hooks aren't listed, so the host may read any key. */
  truncated: v.boolean(),
  /** The keys that sensitive files and hooks may read, whose values are masked; '' is every key. */
  sensitive: StringsSchema,
});
/** The record `resources/NAME`: what a host's conf.d declares. `subtrees` are the keys that a file or a hook may read. */
export type HostResources = Readonly<v.InferOutput<typeof HostResourcesSchema>>;

/** In characters of JSON. The files are about 500 typical ones. */
const MAX_FILES_LENGTH = 35_000;
const MAX_HOOKS_LENGTH = 5_000;
const MAX_SENSITIVE_LENGTH = 5_000;

export function buildResources({ declared, hooks, sensitiveSubtrees }: ReportedStatus): HostResources {
  const allFiles = declared
    .map(({ dest, subtrees, forEach }) => ({ dest, subtrees, ...(forEach && { forEach }) }))
    .sort((a, b) => (a.dest < b.dest ? -1 : 1));
  const files = limitJsonLength(MAX_FILES_LENGTH, allFiles);
  const listedHooks = limitJsonLength(
    MAX_HOOKS_LENGTH,
    hooks.map(({ name, subtrees }) => ({ name, subtrees })),
  );
  return {
    files,
    hooks: listedHooks,
    truncated: files.length + listedHooks.length < declared.length + hooks.length,
    sensitive: widenSubtrees(MAX_SENSITIVE_LENGTH, sensitiveSubtrees),
  };
}

/**
 * Whether a file or a hook of a host may read a key. It may if the host's resources are unknown. Only the host knows
 * whether a template does.
 */
export function mayRead(resources: HostResources | undefined, key: string): boolean {
  if (resources === undefined || resources.truncated) return true;
  return [...resources.files, ...resources.hooks].some(({ subtrees }) => inSubtrees(subtrees, key));
}
