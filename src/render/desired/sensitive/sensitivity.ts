import { inSubtree, type Mirror } from '../../../backends/index.ts';
import { addCount, ConfetdError, codeOf, messageOf, positionOf } from '../../../lib/index.ts';
import { substituteDest } from '../../../lib/subprocess/index.ts';
import { hasPrivateKey } from '../../../lib/text/index.ts';
import type { Dependencies } from '../../../templates/index.ts';
import { type Configuration, isPrinted, type Resource } from '../../confdir/index.ts';
import { OTHERS_READ, sha256 } from '../../disk/index.ts';
import type { FileVersion, ReadSet, Secrecy } from '../../model/index.ts';
import type { DesiredDeps } from '../deps.ts';
import { strictest } from '../input-secrecy.ts';
import { pathsOfReadSet, readSetOf } from '../keys/read-set.ts';
import { discard, type Redact, type Redactions } from './redactions.ts';
import type { SecretSearch } from './secrecy.ts';

const unchanged: Redact = (text) => text;

/** What is known about the secrets of one file. */
interface Findings {
  readonly resource: Resource;
  /** Whether conf.d or the file's permissions make it sensitive; undefined until it has been assessed. */
  readonly isRestricted?: boolean;
  /** Of the last render, of the version in the record, and of the content on disk. A diff shows two of them. */
  readonly rendered?: Secrecy | undefined;
  readonly applied?: Secrecy | undefined;
  readonly inPlace?: Secrecy | undefined;
  /** What the last complete render, a failed one after it, and the version in the record have read. */
  readonly lookups?: Dependencies | undefined;
  readonly failedLookups?: Dependencies | undefined;
  readonly readSet?: ReadSet | undefined;
  /** The digest of the content in which the search for values has found one; '' if it has found none. */
  readonly searched?: string;
}

/**
 * Knows which files are sensitive, and redacts texts about them. That happens where a text arises: when a template has
 * failed, and when a command or a service has answered.
 */
export class Sensitivity {
  readonly #isWorldReadable: DesiredDeps['isWorldReadable'];
  readonly #redactions: Redactions | Redact;
  readonly #search: SecretSearch | undefined;
  readonly #daemon: Sensitivity | undefined;
  /** By destination. */
  readonly #assessed = new Map<
    string,
    Findings & {
      readonly isSensitive: boolean;
      readonly groups: readonly string[];
      readonly masked: readonly string[];
    }
  >();
  /** The number of sensitive files in each of the groups that {@link sharingGroups} and {@link maskGroup} name. */
  readonly #counts = new Map<string, number>();
  /**
   * The names of the resources with a `for_each` of which a file has been assessed. Until then, or until its items are
   * known, {@link subtreesOfFiles} has to assume that such a resource is sensitive.
   */
  readonly #assessedParents = new Set<string>();

  /** `redactions` keeps the redacted texts, or is a function that discards them. What is sensitive for `daemon` is here too. */
  constructor(
    isReadable: DesiredDeps['isWorldReadable'],
    redactions: Redactions | Redact = discard,
    search?: SecretSearch,
    daemon?: Sensitivity,
  ) {
    this.#daemon = daemon;
    this.#search = search;
    this.#isWorldReadable = isReadable;
    this.#redactions = redactions;
  }

  /** Finds out whether a file is sensitive now. Must be called for each file of conf.d, and again before each render. */
  async assess(resource: Resource): Promise<void> {
    this.#update({ resource, isRestricted: await this.#isRestricted(resource) });
    if (resource.item !== undefined) this.#assessedParents.add(resource.item.of);
  }

  /** Notes the secrets of the version in a file's record. */
  onRecord(resource: Resource, applied: Pick<FileVersion, 'secrecy' | 'readSet'> | undefined): void {
    this.#update({ resource, applied: applied?.secrecy, readSet: applied?.readSet });
  }

  /** Notes the secrets of a render. One that has failed may not have reached those of the last one. */
  onRendered(
    resource: Resource,
    secrecy: Secrecy | undefined,
    lookups: Dependencies,
    hasFailed: boolean,
  ): void {
    const earlier = hasFailed ? this.#assessed.get(resource.dest)?.rendered : undefined;
    const reads = hasFailed ? { failedLookups: lookups } : { lookups, failedLookups: undefined };
    this.#update({ resource, rendered: strictest(secrecy, earlier), ...reads });
  }

  /**
   * Notes the secrets of the content on disk. `keys` is given if that isn't the rendered content: there may be no record
   * of what it was rendered from, as after a restart without a state directory. Only the first call searches for the values
   * of keys, because whoever may write keys could otherwise test guesses.
   */
  onObserved(resource: Resource, content: Buffer | undefined, keys: Mirror | undefined): void {
    const searched =
      this.#assessed.get(resource.dest)?.searched ??
      (content && keys && this.#search?.findsAny(content, keys, resource.subtrees) ? sha256(content) : '');
    const isSuspected = searched !== '' && searched === sha256(content);
    const inPlace = hasPrivateKey(content) ? 'private' : isSuspected ? 'suspected' : undefined;
    this.#update({ resource, inPlace, searched });
  }

  #update(update: Findings): void {
    const { resource } = update;
    const findings = { ...this.#assessed.get(resource.dest), ...update };
    const secrecy = strictest(findings.rendered, findings.applied, findings.inPlace);
    const hasSecrets = resource.sensitive !== false && secrecy !== undefined;
    const isKnown =
      this.#daemon !== undefined && this.#daemon.#assessed.get(resource.dest)?.isSensitive === true;
    const isSensitive = findings.isRestricted !== false || hasSecrets || isKnown;
    const groups = isSensitive ? [...sharingGroups(resource)] : [];
    const masks =
      isSensitive && (findings.isRestricted !== false || (secrecy ?? 'suspected') !== 'suspected');
    if (masks) groups.push(maskGroup(resource));
    const masked = masks ? keysToMask(findings) : [];
    this.forget(resource.dest);
    this.#assessed.set(resource.dest, { ...findings, isSensitive, groups, masked });
    for (const group of groups) addCount(this.#counts, group, 1);
  }

  async #isRestricted(resource: Resource): Promise<boolean> {
    // Who may read a template says nothing about the output that is printed from it.
    return declaredAs(resource) ?? !(isPrinted(resource) || (await this.isOpen(resource)));
  }

  /** Whether every account can read a file, or could if it were created with mode 0644. */
  isOpen({ dest, workspace }: Resource): Promise<boolean> {
    return this.#isWorldReadable(dest, workspace);
  }

  /** For a file that was removed. One that is only no longer declared may still be quoted by its service. */
  forget(dest: string): void {
    for (const group of this.#assessed.get(dest)?.groups ?? []) addCount(this.#counts, group, -1);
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

  /** The keys whose values are masked because of one file. */
  maskedBy({ dest, subtrees }: Resource): readonly string[] {
    return this.#assessed.get(dest)?.masked ?? subtrees;
  }

  /**
   * The keys that sensitive files and hooks mask: see {@link keysToMask}. A `for_each` counts with the keys of its future
   * items. A file whose secrets are only suspected is left out: those keys are recognized by themselves.
   */
  subtrees({ resources, hooks }: Pick<Configuration, 'resources' | 'hooks'>): string[] {
    const ofFiles = resources
      .filter((one) => declaredAs(one) === true || this.#counts.has(maskGroup(one)))
      .flatMap((one) =>
        one.forEach === undefined ? this.maskedBy(one) : this.#maskedByItems(one, one.forEach.root),
      );
    const ofHooks = hooks.flatMap(({ sensitive, subtrees }) => (sensitive ? subtrees : []));
    return [...new Set([...ofFiles, ...ofHooks])].sort();
  }

  #maskedByItems({ name, subtrees }: Resource, root: string): readonly string[] {
    if (!subtrees.includes('')) return subtrees;
    const masked = [root, ...subtrees.filter((subtree) => subtree !== '')];
    for (const file of this.#assessed.values())
      if (file.resource.item?.of === name)
        masked.push(...file.masked.filter((path) => !inSubtree(root, path)));
    return masked;
  }

  /**
   * The keys that sensitive files may read, including files that have yet to be assessed, as at the start. `isExpanded`
   * says whether the items of a `for_each` are known.
   */
  subtreesOfFiles(resources: readonly Resource[], isExpanded: (root: string) => boolean): readonly string[] {
    const files = resources.filter((one) =>
      one.forEach === undefined
        ? !this.#assessed.has(one.dest)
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
function declaredAs({ sensitive, newMode, mode = newMode }: Resource): boolean | undefined {
  return sensitive ?? (mode !== undefined && (mode & OTHERS_READ) === 0 ? true : undefined);
}

/**
 * A file masks all that it may read. If that is the whole store, it masks only its template set, and the keys that it has
 * read or would list, as soon as those are known.
 */
function keysToMask({ resource, lookups, failedLookups, readSet }: Findings): readonly string[] {
  const { subtrees, prefix, absent, templateRoot } = resource;
  if (!subtrees.includes('')) return subtrees;
  const sets = [lookups, failedLookups].flatMap((one) => (one ? readSetOf(prefix, one) : []));
  if (readSet !== undefined) sets.push(readSet);
  if (sets.length === 0 && !absent) return subtrees;
  return [...new Set([...sets.flatMap(pathsOfReadSet), ...(templateRoot ? [templateRoot] : [])])];
}

/** Stands for the files of a resource that mask their keys. */
function maskGroup({ name, item }: Resource): string {
  return `masks ${item?.of ?? name}`;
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
