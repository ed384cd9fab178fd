import { dirname, extname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ConfetdError, type ErrorPosition, messageOf, positionOf } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import type {
  CompileOptions,
  Helpers,
  Template,
  TemplateDisk,
  TemplateEngine,
} from '../../../templates/index.ts';
import { BUILT_IN_DEFAULTS, QUIET_PERIOD_MS, type TemplateSpec, templateId } from '../../confdir/index.ts';
import type { DesiredDeps } from '../deps.ts';
import { type HelperDeps, HelperDirectory } from './helper-directory.ts';
import { digestOf, readTexts, type TemplateTexts, TextDisk } from './saved-templates.ts';
import { StoredTemplate } from './stored-template.ts';

/** The template to render, and the error in its newest version, if there is one. */
export interface Usable {
  /** The newest version, or the last valid one if that has an error. */
  readonly template?: Template | undefined;
  /** Identifies the texts of that version. */
  readonly digest?: string | undefined;
  readonly error?: string | undefined;
  readonly errorPosition?: ErrorPosition | undefined;
}

interface Kept {
  readonly template: Template;
  readonly digest: string;
  /** Versions of its files; empty if it was compiled from saved copies. */
  readonly versions: readonly string[];
  /** All helpers at the time. Even one that the template didn't call may give another meaning to a name in it. */
  readonly helpers: Helpers | undefined;
  /** Whether the file has no bytes. A template may be empty, but one that becomes empty was probably cut off. */
  readonly isEmpty: boolean;
}

interface Copy {
  /** Compiled from the texts; undefined until then. */
  readonly template: Template | undefined;
  readonly texts: TemplateTexts;
}

type TemplateDeps = Pick<DesiredDeps, 'engine'> & HelperDeps;

/**
 * The templates of one directory, by `templateId`. Each is compiled again only when one of its files, or a helper, has changed.
 *
 * If an operator edits a template and its resource's `delimiters` while a daemon runs, the old text may be rendered with
 * the new delimiters. To avoid that, the converted template needs a new name, and `src` and `delimiters` one edit.
 */
export class Templates {
  /** Where partials and includes are. If undefined, each template says that. */
  readonly #directory: string | undefined;
  readonly #deps: TemplateDeps;
  /** The last valid version of each template, which stays in use while a newer one has an error. */
  readonly #kept = new Map<string, Kept>();
  /**
   * The versions of each template's files when it was last compiled, whether or not that succeeded. Compared with
   * `#kept` instead, a broken template would count as changed, and be loaded again, at every check.
   */
  readonly #attempted = new Map<string, ReadonlyMap<string, string>>();
  /** The texts of the last valid versions, saved so that a restart can fall back to them too. */
  readonly #copies = new Map<string, Copy>();
  readonly #stored = new Map<string, { template: StoredTemplate; helpers: Helpers | undefined }>();
  #helperDirectory: HelperDirectory | undefined;

  constructor(directory: string | undefined, deps: TemplateDeps) {
    this.#directory = directory;
    this.#deps = deps;
  }

  /** Compiles the newest version. Returns the same object as before if none of the template's files has changed. */
  async compile(spec: TemplateSpec): Promise<Usable> {
    const { srcPath: path, delimiters } = spec;
    const id = templateId(spec);
    const kept = this.#kept.get(id);
    try {
      const helpers = await this.helpers(spec);
      const isCurrent = async ({ versions, template }: Kept) =>
        isDeepStrictEqual(versions, await this.#versions(template.files));
      if (kept !== undefined && kept.helpers === helpers && (await isCurrent(kept)))
        return { template: kept.template, digest: kept.digest };
      const engine = await this.#engineFor(path);
      // The versions are read before the files, so a file that changes meanwhile is compiled again the next time.
      const before = await this.#versionsByFile(kept?.template.files ?? [path]);
      if (before.get(path) === 'missing') throw new ConfetdError('template', `Missing template: ${path}`);
      const template = await compileWith(helpers, engine, path, this.#directoryOf(spec), { delimiters });
      const texts = await readTexts(template.files, this.#deps.files, new Map());
      const isEmpty = texts.get(path) === '';
      if (isEmpty && this.#hadText(spec)) {
        throw new ConfetdError(
          'template',
          `${path}: the template has become empty, perhaps because the disk was full when it was saved: restore it, or write a comment into it to render an empty file`,
        );
      }
      const now = await this.#versions(template.files);
      const versions = template.files.map((file, at) => before.get(file) ?? now[at] ?? '');
      const digest = digestOf(texts);
      this.#kept.set(id, { template, digest, versions, helpers, isEmpty });
      return { template, digest };
    } catch (error) {
      return { error: messageOf(error), errorPosition: positionOf(error) };
    }
  }

  /** The current helpers of a template, or those of the directory; undefined if there are none. */
  async helpers(spec: Partial<TemplateSpec> = {}): Promise<Helpers | undefined> {
    const path = spec.helpersDirectory ?? (this.#directory && join(this.#directory, '../helpers'));
    if (path === undefined) return undefined;
    if (this.#helperDirectory?.path !== path) this.#helperDirectory = new HelperDirectory(path, this.#deps);
    return this.#helperDirectory.current(timeoutOf(spec));
  }

  /** Like {@link compile}, but falls back to the last valid version of a template that has an error. */
  async usable(spec: TemplateSpec): Promise<Usable> {
    if (spec.templateRoot !== undefined)
      return { template: await this.#storedTemplate(spec, spec.templateRoot) };
    const id = templateId(spec);
    const before = await this.#versionsByFile(this.#kept.get(id)?.template.files ?? [spec.srcPath]);
    const { template, ...failure } = await this.compile(spec);
    const kept = this.#kept.get(id);
    if (template !== undefined && kept !== undefined) {
      this.#attempted.set(id, new Map(template.files.map((file, at) => [file, kept.versions[at] ?? ''])));
      return { template, digest: kept.digest };
    }
    this.#attempted.set(id, before);
    const fallback = kept?.template ?? (await this.#fromCopy(spec));
    return { ...failure, template: fallback, digest: this.#kept.get(id)?.digest };
  }

  /**
   * The files of these templates, or of all, that have changed since {@link usable} was last called for them. One that
   * couldn't be examined, either then or now, may or may not have changed. `ignoresErrors` leaves those out.
   */
  async changedFiles(
    ids: Iterable<string> = this.#attempted.keys(),
    { ignoresErrors = false } = {},
  ): Promise<ReadonlySet<string>> {
    const changed = new Set<string>();
    for (const id of ids)
      for (const [file, before] of this.#attempted.get(id) ?? []) {
        const now = await this.#deps.files.version(file);
        if (now !== before && !(ignoresErrors && [before, now].includes('unknown'))) changed.add(file);
      }
    return changed;
  }

  /** Whether one of the files has changed so recently that it may be incomplete. */
  async areBeingWritten(files: Iterable<string>, clock: Pick<Clock, 'wallMs'>): Promise<boolean> {
    for (const file of files) {
      // Compiling reports a file that is missing or can't be read, and keeps the last valid version.
      const now = await this.#deps.files.read(file).catch(() => undefined);
      // A time far in the future comes from another clock, and must not keep the file out of use.
      if (now !== undefined && Math.abs(clock.wallMs() - now.changedAtMs) < QUIET_PERIOD_MS) return true;
    }
    return false;
  }

  /** Sets the copies saved before a restart, for templates that have an error now. */
  restore(copies: ReadonlyMap<string, TemplateTexts>): void {
    for (const [id, texts] of copies) this.#copies.set(id, { template: undefined, texts });
  }

  /** The texts of the last valid version of each template in use. */
  async copies(clock: Pick<Clock, 'yield'>): Promise<ReadonlyMap<string, TemplateTexts>> {
    const read = new Map<string, string | undefined>();
    for (const [id, { template, versions }] of [...this.#kept]) {
      if (this.#copies.get(id)?.template === template) continue;
      // Files are read synchronously, so renders must be able to run in between.
      await clock.yield();
      const texts = await readTexts(template.files, this.#deps.files, read);
      // If a file has changed since, it isn't what the template was compiled from. The change will be compiled, and
      // copied, next.
      if (isDeepStrictEqual(versions, await this.#versions(template.files)))
        this.#copies.set(id, { template, texts });
    }
    return new Map([...this.#copies].map(([id, { texts }]) => [id, texts]));
  }

  /** Forgets the templates that no resource uses. */
  keepOnly(ids: ReadonlySet<string>): void {
    for (const known of [this.#kept, this.#attempted, this.#copies, this.#stored])
      for (const id of known.keys()) if (!ids.has(id)) known.delete(id);
  }

  async #storedTemplate(spec: TemplateSpec, root: string): Promise<StoredTemplate> {
    const helpers = await this.helpers(spec);
    const known = this.#stored.get(templateId(spec));
    if (known !== undefined && known.helpers === helpers) return known.template;
    const path = join(root, spec.src ?? '');
    const template = new StoredTemplate(root, path, this.#deps.files, async (disk) =>
      compileWith(helpers, await this.#engineFor(path, disk), path, root, { delimiters: spec.delimiters }),
    );
    this.#stored.set(templateId(spec), { template, helpers });
    return template;
  }

  async #engineFor(path: string, disk?: TemplateDisk): Promise<TemplateEngine> {
    const engine = await this.#deps.engine(extname(path), disk);
    if (engine !== undefined) return engine;
    throw new ConfetdError(
      'template',
      `${path}: no template language here has the extension ${JSON.stringify(extname(path))}: name it *.hbs (Handlebars), or *.tmpl or any other name (Go templates)`,
    );
  }

  async #fromCopy(spec: TemplateSpec): Promise<Template | undefined> {
    const { srcPath: path, delimiters } = spec;
    const id = templateId(spec);
    const copy = this.#copies.get(id);
    if (copy === undefined) return undefined;
    try {
      const engine = await this.#deps.engine(extname(path), new TextDisk(copy.texts));
      if (engine === undefined) return undefined;
      const code = new Map([...copy.texts].filter(([file]) => dirname(file) === this.#helperDirectory?.path));
      const helpers = code.size === 0 ? undefined : await this.#deps.loadHelpers?.(code, timeoutOf(spec));
      const template = await compileWith(helpers, engine, path, this.#directoryOf(spec), { delimiters });
      this.#kept.set(id, {
        template,
        digest: digestOf(copy.texts),
        versions: [],
        helpers,
        isEmpty: copy.texts.get(path) === '',
      });
      this.#copies.set(id, { template, texts: copy.texts });
      return template;
    } catch {
      // This version of confetd no longer accepts the copy. The error in the newest text is reported anyway.
      return undefined;
    }
  }

  #directoryOf({ srcPath, includeDirectory }: TemplateSpec): string {
    return this.#directory ?? includeDirectory ?? dirname(srcPath);
  }

  /** Whether the last valid version of a template wasn't empty. */
  #hadText(spec: TemplateSpec): boolean {
    const id = templateId(spec);
    const kept = this.#kept.get(id);
    return kept === undefined ? Boolean(this.#copies.get(id)?.texts.get(spec.srcPath)) : !kept.isEmpty;
  }

  async #versionsByFile(files: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const versions = await this.#versions(files);
    return new Map(files.map((file, at) => [file, versions[at] ?? '']));
  }

  #versions(files: readonly string[]): Promise<readonly string[]> {
    return Promise.all(files.map((file) => this.#deps.files.version(file)));
  }
}

/** Compiles a template that may call the helpers, if there are any. */
export function compileWith(
  helpers: Helpers | undefined,
  engine: TemplateEngine,
  path: string,
  directory: string,
  options: CompileOptions,
): Promise<Template> {
  return helpers?.compile(engine, path, directory, options) ?? engine.compile(path, directory, options);
}

function timeoutOf({ renderTimeoutMs = BUILT_IN_DEFAULTS.renderTimeoutMs }: Partial<TemplateSpec>): number {
  return renderTimeoutMs;
}
