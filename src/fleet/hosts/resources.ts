import * as v from 'valibot';
import { inSubtrees } from '../../backends/index.ts';
import { groupsOf } from '../../lib/index.ts';
import type { DeclaredResource, RenderStatusResponse } from '../../proto/generated/render.ts';
import type { EveryField } from '../../proto/index.ts';
import { limitJsonLength, listOf, StringsSchema, widenSubtrees } from './bounds.ts';
import type { Host } from './list.ts';

export const HostResourcesSchema = v.object({
  /** Sorted by path. That of a `for_each` has its placeholders, so that new items don't change the record. */
  files: listOf(
    v.object({
      dest: v.string(),
      subtrees: StringsSchema,
      forEach: v.optional(v.boolean()),
      /** The name of the resource, and a short digest of its template. */
      name: v.optional(v.string()),
      template: v.optional(v.string()),
    } satisfies EveryField<DeclaredResource>),
  ),
  hooks: listOf(v.object({ name: v.string(), subtrees: StringsSchema })),
  /** Some files or hooks aren't listed, so the host may read any key. */
  truncated: v.boolean(),
  /** The keys that sensitive files and hooks may read, whose values are masked; '' is every key. */
  sensitive: StringsSchema,
  /** See `config_files` in render.proto. */
  configFiles: v.optional(v.string()),
});
/** The record `resources/NAME`: what a host's conf.d declares. `subtrees` are the keys that a file or a hook may read. */
export type HostResources = Readonly<v.InferOutput<typeof HostResourcesSchema>>;

export interface HostWithResources {
  readonly host: Host;
  /** Undefined if they weren't read. */
  readonly resources: HostResources | undefined;
}

/** A limit for reading that is only reached if hundreds of hosts have a conf.d of their own. */
export const ALL_RESOURCES = { records: 1_000, bytes: 5_000_000 };

const EVERY_KEY = [''];

/** In characters of JSON. The files are about 350 typical ones. */
const MAX_FILES_LENGTH = 35_000;
const MAX_HOOKS_LENGTH = 5_000;
const MAX_SENSITIVE_LENGTH = 5_000;

export function buildResources(status: RenderStatusResponse): HostResources {
  const { declared, hooks, sensitiveSubtrees, configFiles } = status;
  const allFiles = declared
    .map(({ forEach, ...others }) => ({ ...others, ...(forEach && { forEach }) }))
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
    ...(configFiles && { configFiles }),
  };
}

/**
 * Whether a file or a hook of a host may read a key. It may if the host's resources are unknown. Only the host knows
 * whether a template does.
 */
function mayRead(resources: HostResources | undefined, key: string): boolean {
  if (resources === undefined || resources.truncated) return true;
  return [...resources.files, ...resources.hooks].some(({ subtrees }) => inSubtrees(subtrees, key));
}

/** Whether a host other than `local` may read a key, given that `local` doesn't. One with the same resources doesn't either. */
export function mayReadElsewhere(hosts: readonly HostWithResources[], local: string, key: string): boolean {
  const own = hosts.find(({ host }) => host.name === local)?.host.summary;
  const others = hosts.filter(
    ({ host: { name, summary } }) =>
      name !== local &&
      !(own !== undefined && summary?.resources === own.resources && summary.digest === own.digest),
  );
  return [...new Set(others.map(({ resources }) => resources))].some((resources) => mayRead(resources, key));
}

/** The keys that a sensitive file or hook of any host may read: '', every key, if a host's resources weren't read. */
export function sensitiveSubtrees(hosts: readonly HostWithResources[]): readonly string[] {
  const lists = hosts.map(
    ({ host, resources }) => resources?.sensitive ?? (host.summary?.resources ? EVERY_KEY : []),
  );
  return [...new Set([...new Set(lists)].flat())];
}

/** A file that hosts render from different templates. */
export interface DifferentTemplate {
  readonly dest: string;
  readonly name: string | undefined;
  /** The hosts that have each version, the most common one first. */
  readonly variants: readonly (readonly string[])[];
}

/** Compares the hosts that aren't stopped. Files are the same if they have the same path, or else the same resource name. */
export function differentTemplates(hosts: readonly HostWithResources[]): readonly DifferentTemplate[] {
  const active = hosts.filter(({ host }) => host.presence !== 'stopped');
  // Equal records are one object, so the work doesn't grow with the number of hosts that have them.
  const files = groupsOf(active, ({ resources }) => resources).flatMap((same) => {
    const names = same.map(({ host }) => host.name);
    return (same[0].resources?.files ?? []).flatMap((file) => (file.template ? { ...file, names } : []));
  });
  const byPath = groupsOf(files, ({ dest }) => dest);
  const byName = groupsOf(
    byPath.filter(({ length }) => length === 1).flat(),
    ({ name, dest }) => name ?? dest,
  );
  return [...byPath, ...byName].flatMap((same) => {
    const versions = groupsOf(same, ({ template }) => template);
    if (versions.length === 1) return [];
    const variants = versions.map((version) => version.flatMap(({ names }) => names));
    return { dest: same[0].dest, name: same[0].name, variants: variants.sort((a, b) => b.length - a.length) };
  });
}
