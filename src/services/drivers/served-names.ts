// Compares the host names that a service serves over TLS with those of the certificates that it presents for them.
import { X509Certificate } from 'node:crypto';
import { attempt, SliceBudget } from '../../lib/index.ts';
import { coversHost, hostNamesOf } from '../../lib/net/index.ts';
import type { OperatingSystem } from '../os/operating-system.ts';
import type { FileChange, ServiceWarning } from '../types.ts';
import type { Analysis } from './driver.ts';

export const MAX_PEM_BYTES = 1 << 20;
const MAX_REMEMBERED = 10_000;
const STEPS_PER_SLICE = 200;
/** Parsing a certificate takes about as long as this many comparisons. */
const PARSE_STEPS = 40;
const LEAF = /-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]*-----END [A-Z ]+-----/;
/** A host name or an IPv4 address, in lower case, or `*.` and a domain. */
export const HOST_NAME = /^(?:\*\.)?[a-z\d][\w.-]*$/;

/** One certificate of a site. A site with an RSA and an ECDSA certificate has two, since a client may get either. */
export interface Site {
  /** Each is a destination of the change, or else an absolute path. */
  readonly certificate: string;
  readonly key?: string | undefined;
  /** The names that the configuration states. Each matches {@link HOST_NAME}. */
  readonly names: readonly string[];
  /** For a site with a wildcard: whether it gets the requests for a name. */
  readonly serves?: ((name: string) => boolean) | undefined;
  /** Whether the site is meant for further names, which confetd can't tell. */
  readonly hasUnknownNames: boolean;
  /** The changed files that state the names or the certificate. */
  readonly dests: readonly string[];
}

/** Undefined if there is no readable certificate. */
type Names = ReadonlySet<string> | undefined;

/**
 * There is one instance for each service.
 *
 * A restart of confetd forgets a lost name that only a wildcard of its site matches, and no loss is noticed if the old
 * certificate is unreadable. For a service that confetd supervises, only the wait compares names, not the check before
 * it.
 */
export class ServedNames {
  readonly #os: Pick<OperatingSystem, 'files' | 'clock'>;
  readonly #budget = new SliceBudget(STEPS_PER_SLICE);
  /** By path, the certificates on disk that the last comparison has seen. */
  #cache = new Map<string, { readonly version: string; readonly names: Names }>();
  /** By certificate, the names that it has lost. A site with a wildcard doesn't state them, so nothing else would. */
  readonly #lost = new Map<string, Set<string>>();
  #lostCount = 0;
  #hasFoundAny = false;

  constructor(os: Pick<OperatingSystem, 'files' | 'clock'>) {
    this.#os = os;
  }

  /**
   * Whether a change that leaves the sites as they are needs a comparison, which examines the file of each certificate.
   * Without `files`, the caller asks about what is in place. An earlier finding has to be repeated, or it would end.
   */
  isAffectedBy(files: readonly FileChange[]): boolean {
    return (
      this.#hasFoundAny ||
      files.length === 0 ||
      files.some(({ after }) => after?.includes('CERTIFICATE-----'))
    );
  }

  /** Finds all names that lack a certificate, and those that `files` bring. `before` is undefined if it isn't known. */
  async compare(
    before: readonly Site[] | undefined,
    after: readonly Site[],
    files: readonly FileChange[],
  ): Promise<Required<Pick<Analysis, 'withKnownNames'>> & { readonly warnings: readonly ServiceWarning[] }> {
    const changed = new Map(files.map((file) => [file.dest, file]));
    const certificates = await this.#readAll([...(before ?? []), ...after], changed);
    /** By name, the certificates that were presented for it. */
    const presented = new Map<string, Set<string>>();
    for (const { names, certificate } of before ?? []) {
      await this.#step(names.length);
      for (const name of names) presented.set(name, (presented.get(name) ?? new Set()).add(certificate));
    }

    // The caller keeps only so many warnings, so the new ones come first, and then the earlier losses.
    const [own, earlier, others]: [ServiceWarning[], ServiceWarning[], ServiceWarning[]] = [[], [], []];
    const seen = new Set<string>();
    for (const site of after) {
      const { certificate, key = '', names, serves } = site;
      const { before: old, after: next } = certificates.get(certificate) ?? {};
      await this.#step(1 + names.length);
      if (next === undefined) continue;
      const had = (path: string, name: string): boolean =>
        coversHost(certificates.get(path)?.before ?? new Set(), name);
      // A name that moves to an existing site is new there. A site that gets another file has a new certificate.
      const isNewFile = !names.some((name) => presented.get(name)?.has(certificate));
      const unstated = serves ? [...(old ?? []), ...(this.#lost.get(certificate) ?? [])].filter(serves) : [];
      for (const [at, name] of [...names, ...unstated].entries()) {
        const fingerprint = `${certificate} lacks ${name}`;
        if (coversHost(next, name) || seen.has(fingerprint)) continue;
        await this.#step(1);
        const previous = [...(presented.get(name) ?? [])];
        const isReplaced = had(certificate, name);
        const isLost = isReplaced || (isNewFile && previous.some((path) => had(path, name)));
        if (isLost) this.#remember(certificate, name);
        const wasLost = this.#lost.get(certificate)?.has(name) === true;
        // A site with a wildcard may be meant for just the hosts that its certificate lists.
        if (!isLost && !wasLost && hasHostBelow(next, name)) continue;
        seen.add(fingerprint);
        const isFirst = old === undefined && changed.get(certificate)?.isNew === true;
        const isNew =
          before !== undefined && (isFirst || !previous.includes(certificate)) && at < names.length;
        const dests = (isReplaced || isFirst ? [certificate, key] : site.dests).filter((one) =>
          changed.has(one),
        );
        const text = `the certificate in ${certificate} isn't valid for ${name}`;
        // A later comparison can't tell how the name came to be missing, so each one reports both kinds.
        const warning = { text, path: undefined, fingerprint, dests };
        for (const one of [
          { ...warning, kind: 'lostName', isOwn: isLost },
          { ...warning, kind: 'newName', isOwn: !isLost && isNew },
        ] as const)
          (one.isOwn ? own : wasLost ? earlier : others).push(one);
      }
    }
    this.#hasFoundAny ||= seen.size > 0;
    const open = new Set(after.flatMap((site) => (site.hasUnknownNames ? site.certificate : [])));
    return {
      warnings: [...own.filter(isLoss), ...own.filter((one) => !isLoss(one)), ...earlier, ...others],
      withKnownNames: new Set(after.flatMap(({ certificate }) => (open.has(certificate) ? [] : certificate))),
    };
  }

  /** By path, the names of the certificates before and after the change. */
  async #readAll(
    sites: readonly Site[],
    changed: ReadonlyMap<string, FileChange>,
  ): Promise<ReadonlyMap<string, Readonly<Record<'before' | 'after', Names>>>> {
    const { files } = this.#os;
    const [cached, cache] = [this.#cache, new Map<string, { version: string; names: Names }>()];
    const readDisk = async (path: string): Promise<Names> => {
      const version = (await files.status(path))?.version;
      if (version === undefined) return undefined;
      const known = cached.get(path);
      const names =
        known?.version === version
          ? known.names
          : await this.#parse((await files.read(path, MAX_PEM_BYTES))?.text);
      cache.set(path, { version, names });
      return names;
    };
    const found = new Map<string, Record<'before' | 'after', Names>>();
    for (const { certificate: path, names, serves } of sites) {
      if (found.has(path) || (names.length === 0 && serves === undefined)) continue;
      await this.#step(1);
      const change = changed.get(path);
      const parse = (content: Buffer | undefined) =>
        this.#parse(content?.toString('latin1', 0, MAX_PEM_BYTES));
      const after = await (change ? parse(change.after) : readDisk(path).catch(() => undefined));
      found.set(path, { before: change ? await parse(change.before) : after, after });
    }
    this.#cache = cache;
    return found;
  }

  /** A server presents the first certificate of a file. One that can't be parsed is left to the service. */
  async #parse(text = ''): Promise<Names> {
    await this.#step(PARSE_STEPS);
    return attempt(() => new Set(hostNamesOf(new X509Certificate(LEAF.exec(text)?.[0] ?? ''))));
  }

  #remember(certificate: string, name: string): void {
    const names = this.#lost.get(certificate) ?? new Set();
    if (names.has(name)) return;
    if (++this.#lostCount > MAX_REMEMBERED) {
      this.#lost.clear();
      this.#lostCount = 0;
    }
    this.#lost.set(certificate, names.add(name));
  }

  #step(count: number): Promise<void> | undefined {
    return this.#budget.consume(count) ? this.#os.clock.yield() : undefined;
  }
}

function isLoss({ kind }: ServiceWarning): boolean {
  return kind === 'lostName';
}

function hasHostBelow(names: ReadonlySet<string>, wildcard: string): boolean {
  return wildcard.startsWith('*.') && [...names].some((name) => name.endsWith(wildcard.slice(1)));
}
