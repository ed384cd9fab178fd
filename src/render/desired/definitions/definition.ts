import { dataSubtrees } from '../../../backends/index.ts';
import type { Template } from '../../../templates/index.ts';
import type { Resource } from '../../confdir/index.ts';
import type { FileVersion } from '../../model/index.ts';
import type { StoredTemplate } from './stored-template.ts';

/** What a file is rendered from, apart from keys. */
export interface Definition {
  readonly resource: Resource;
  /** The last valid version of its template, or else why there is none. */
  readonly template: Template | undefined;
  readonly templateError: string | undefined;
  /** Identifies the texts of that version. */
  readonly templateDigest: string;
  /** Set if `template` is one version of this. If it has a `templateError`, each render fails with that. */
  readonly stored?: StoredTemplate;
}

/** Everything that a resource says, except for its position. */
export function fingerprint(resource: Resource): string {
  return JSON.stringify({ ...resource, position: undefined });
}

/** The settings that decide which keys a resource finds. */
export function scopeOf({ src, prefix, subtrees }: Resource): string {
  return JSON.stringify([src, prefix, dataSubtrees(subtrees)]);
}

/** Where the resource of a version has looked for keys. */
export function parseScope({
  scope,
}: Pick<FileVersion, 'scope'>): Pick<Resource, 'src' | 'prefix' | 'subtrees'> {
  const [src = '', prefix = '', subtrees = []] = JSON.parse(scope || '[]');
  return { src, prefix, subtrees };
}

/** The `for_each` that a file comes from, with the prefix; '' if there is none. */
export function forEachOf({ prefix, pattern }: Resource): string {
  return pattern === undefined ? '' : prefix + pattern.glob;
}

/** The key of the `for_each` item that a file belongs to; undefined if it has none. */
export function itemKeyOf({ prefix, item }: Resource): string | undefined {
  return item && prefix + item.key;
}

/** The subtrees that decide what becomes of a file. The file of a deleted item isn't rendered, so only that item does. */
export function decidingSubtrees(resource: Resource): readonly string[] {
  const item = itemKeyOf(resource);
  return resource.absent && item !== undefined ? [item] : resource.subtrees;
}

/** The mode and owner that a resource asks for. */
export function attributesOf({ mode, uid, gid, owner, group }: Resource): string {
  return [mode?.toString(8), owner ?? uid, group ?? gid].join(':');
}

/** Whether a version was rendered with another template, or from other keys, than the definition names. */
export function isRedefined(
  { resource, templateDigest }: Definition,
  version: FileVersion | undefined,
): boolean {
  return (
    version !== undefined && (version.template !== templateDigest || version.scope !== scopeOf(resource))
  );
}

/** Like {@link isRedefined}, but only for edits that no rollback of keys undoes, as it does that of a stored template. */
export function isRedefinedOnHost(definition: Definition, version: FileVersion | undefined): boolean {
  if (definition.resource.templateRoot === undefined) return isRedefined(definition, version);
  return version !== undefined && version.scope !== scopeOf(definition.resource);
}

/** Whether conf.d names another service than the one that a version was put in place for, if there was one. */
export function hasNewService({ service }: Resource, version: FileVersion | undefined): boolean {
  return service !== undefined && version !== undefined && version.service !== service.id;
}
