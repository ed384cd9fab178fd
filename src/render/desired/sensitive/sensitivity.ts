import { ConfetdError, codeOf, messageOf, positionOf } from '../../../lib/index.js';
import { substituteDest } from '../../../lib/subprocess/index.js';
import type { Configuration, Resource } from '../../confdir/index.js';
import { OTHERS_READ } from '../../disk/index.js';
import type { DesiredDeps } from '../deps.js';
import { discard, type Redact, type Redactions } from './redactions.js';

const unchanged: Redact = (text) => text;

/**
 * Knows which files are sensitive, and redacts texts about them. That happens where a text arises: when a template has
 * failed, and when a command or a service has answered.
 */
export class Sensitivity {
  readonly #isWorldReadable: DesiredDeps['isWorldReadable'];
  readonly #redactions: Redactions | Redact;
  /** What {@link assess} has found last, by destination. */
  readonly #assessed = new Map<
    string,
    { readonly isSensitive: boolean; readonly groups: readonly string[] }
  >();
  /** The number of sensitive files in each of the groups that {@link sharingGroups} names. */
  readonly #counts = new Map<string, number>();
  /**
   * The names of the resources with a `for_each` of which a file has been assessed. Until then, or until its items are
   * known, {@link subtreesOfFiles} has to assume that such a resource is sensitive.
   */
  readonly #assessedParents = new Set<string>();

  /** `redactions` keeps the redacted texts, or is a function that discards them. */
  constructor(isReadable: DesiredDeps['isWorldReadable'], redactions: Redactions | Redact = discard) {
    this.#isWorldReadable = isReadable;
    this.#redactions = redactions;
  }

  /** Finds out whether a file is sensitive now. Must be called for each file of conf.d, and again before each render. */
  async assess(resource: Resource): Promise<void> {
    const { dest } = resource;
    const isSensitive = await this.wouldBeSensitive(resource);
    const groups = isSensitive ? sharingGroups(resource) : [];
    this.forget(dest);
    this.#assessed.set(dest, { isSensitive, groups });
    if (resource.item !== undefined) this.#assessedParents.add(resource.item.of);
    for (const group of groups) this.#counts.set(group, (this.#counts.get(group) ?? 0) + 1);
  }

  /** What {@link assess} would find, also for a file that doesn't exist yet. */
  async wouldBeSensitive(resource: Resource): Promise<boolean> {
    return declaredAs(resource) ?? !(await this.#isWorldReadable(resource.dest, resource.workspace));
  }

  /** Whether a file has secrets, and every account could read it if it were created, because it has no `mode`. */
  async wouldBeExposed({ sensitive, mode, absent, dest, workspace }: Resource): Promise<boolean> {
    return (
      sensitive === true && mode === undefined && !absent && (await this.#isWorldReadable(dest, workspace))
    );
  }

  /** For a file that was removed. One that is only no longer declared may still be quoted by its service. */
  forget(dest: string): void {
    for (const group of this.#assessed.get(dest)?.groups ?? []) {
      const count = (this.#counts.get(group) ?? 0) - 1;
      if (count > 0) this.#counts.set(group, count);
      else this.#counts.delete(group);
    }
    this.#assessed.delete(dest);
  }

  /** A file that hasn't been assessed is sensitive. */
  isSensitive({ dest }: Pick<Resource, 'dest'>): boolean {
    return this.#assessed.get(dest)?.isSensitive ?? true;
  }

  /** Whether commands and services may quote a sensitive file when they run for these files. */
  hasSensitiveOutput(resources: readonly Resource[]): boolean {
    return resources.some(
      (resource) =>
        this.isSensitive(resource) || sharingGroups(resource).some((group) => this.#counts.has(group)),
    );
  }

  /** For what commands and services say when they run for these files. `dest` is the file that will show the text. */
  outputRedactor(resources: readonly Resource[], dest = resources[0]?.dest ?? ''): Redact {
    return this.hasSensitiveOutput(resources) ? this.#redactor(dest) : unchanged;
  }

  /** For the quotes in confetd's own messages about these files. A quote whose `source` isn't sensitive is shown. */
  quoteRedactor(resources: readonly Resource[]): (quote: string, source?: string, dest?: string) => string {
    return (quote, source, dest) =>
      source === undefined || this.isSensitive({ dest: source })
        ? this.outputRedactor(resources, dest)(quote)
        : quote;
  }

  /**
   * For an error in making the text of a file, which is a `template` error unless it has another code. Of a sensitive
   * file's error, only the code, the summary and the position remain.
   */
  redactError(resource: Resource, error: unknown): unknown {
    if (!this.isSensitive(resource))
      return error instanceof ConfetdError
        ? error
        : new ConfetdError('template', messageOf(error), { cause: error });
    const summary = (error instanceof ConfetdError ? error.summary : undefined) ?? resource.src;
    const message = messageOf(error);
    const shown = summary === message ? message : this.#redactor(resource.dest)(message, summary);
    return new ConfetdError(codeOf(error) ?? 'template', shown, { position: positionOf(error) });
  }

  /** The keys that sensitive files and hooks may read. A `for_each` counts with the keys of its future items. */
  subtrees({ resources, hooks }: Pick<Configuration, 'resources' | 'hooks'>): string[] {
    const sensitive = [
      ...resources.filter((one) => declaredAs(one) === true || this.#counts.has(`resource ${one.name}`)),
      ...hooks.filter((hook) => hook.sensitive),
    ];
    return [...new Set(sensitive.flatMap(({ subtrees }) => subtrees))].sort();
  }

  /**
   * The keys that sensitive files may read, including files that have yet to be assessed, as at the start. `isExpanded`
   * says whether the items of a `for_each` are known.
   */
  subtreesOfFiles(resources: readonly Resource[], isExpanded: (root: string) => boolean): readonly string[] {
    const files = resources.filter((one) =>
      one.forEach === undefined
        ? this.isSensitive(one)
        : one.sensitive !== false && !this.#assessedParents.has(one.name) && !isExpanded(one.forEach.root),
    );
    return [...this.subtrees({ resources, hooks: [] }), ...files.flatMap(({ subtrees }) => subtrees)];
  }

  #redactor(dest: string): Redact {
    const redactions = this.#redactions;
    return typeof redactions === 'function'
      ? redactions
      : (text, summary) => redactions.redact(dest, text, summary);
  }
}

/** Whether conf.d makes a file sensitive; undefined if that depends on the file system. */
function declaredAs({ sensitive, mode }: Resource): boolean | undefined {
  return sensitive ?? (mode !== undefined && (mode & OTHERS_READ) === 0 ? true : undefined);
}

/** Names for everything that a file shares with others, and that suggests that one program reads them all. */
export function sharingGroups({
  name,
  item,
  dest,
  service,
  groupName,
  reloadCmd,
}: Resource): readonly string[] {
  return [
    `resource ${item?.of ?? name}`,
    // Two instances that share a PID file or a unit are one program.
    ...(service === undefined ? [] : [`service ${service.pidFile ?? service.unit ?? service.id}`]),
    ...(groupName === undefined ? [] : [`group ${groupName}`]),
    ...(reloadCmd === undefined ? [] : [`reload ${JSON.stringify(substituteDest(reloadCmd, dest))}`]),
  ];
}
