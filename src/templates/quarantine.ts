import { ConfetdError } from '../lib/index.ts';
import { shellQuote } from '../lib/text/index.ts';
import type { TemplateEngine } from './template-engine.ts';
import type { Template } from './types.ts';

/** The state that the main thread passes to a new renderer thread. */
export interface QuarantineData {
  /** The shared buffer of a {@link CurrentTemplate}. */
  readonly current: SharedArrayBuffer;
  /** Paths of the templates that were running when an earlier thread ran out of memory. */
  readonly templates: readonly string[];
}

/** Linux's PATH_MAX, including the NUL at the end. */
const MAX_PATH_BYTES = 4096;
/** Two numbers precede the path. */
const HEADER_BYTES = 2 * Float64Array.BYTES_PER_ELEMENT;

/** One run of a template. */
export interface TemplateRun {
  /** Counts the runs of a thread. */
  readonly id: number;
  readonly path: string;
  readonly timeoutMs: number;
}

/** The template that is running, in shared memory, where the main thread finds it meanwhile, or after a crash. */
export class CurrentTemplate {
  readonly shared: SharedArrayBuffer;
  readonly #header: Float64Array;
  readonly #bytes: Buffer;

  constructor(shared = new SharedArrayBuffer(HEADER_BYTES + MAX_PATH_BYTES)) {
    this.shared = shared;
    this.#header = new Float64Array(shared, 0, 2);
    this.#bytes = Buffer.from(shared, HEADER_BYTES);
  }

  /** Undefined if no template is running. */
  get run(): TemplateRun | undefined {
    const [id = 0, timeoutMs = 0] = this.#header;
    const { path } = this;
    return path === '' ? undefined : { id, path, timeoutMs };
  }

  begin(path: string, timeoutMs: number): void {
    this.#header.set([(this.#header[0] ?? 0) + 1, timeoutMs]);
    this.path = path;
  }

  /** '' if no template is running. */
  get path(): string {
    return this.#bytes.toString('utf8', 0, this.#bytes.indexOf(0));
  }

  set path(path: string) {
    this.#bytes[this.#bytes.write(path, 0, MAX_PATH_BYTES - 1)] = 0;
  }
}

/**
 * Prevents a template that has crashed the renderer thread from crashing its replacement too, which would stop all
 * other files. This covers memory that a library allocates within one call, where the render's own budget can't be
 * checked.
 */
export class Quarantine {
  readonly #current: CurrentTemplate;
  /**
   * The quarantined paths, each with whether this thread has compiled it. A second compilation means that the template
   * was redefined, and releases it.
   */
  readonly #templates: Map<string, boolean>;
  /** The template of each destination that has failed because of the quarantine. */
  readonly #refused = new Map<string, string>();
  readonly #onRelease: (path: string) => void;

  constructor({ current, templates }: QuarantineData, onRelease: (path: string) => void) {
    this.#current = new CurrentTemplate(current);
    this.#templates = new Map(templates.map((path) => [path, false]));
    this.#onRelease = onRelease;
  }

  /** Returns an engine whose templates record that they are running, and fail while they are in quarantine. */
  guard(engine: TemplateEngine): TemplateEngine {
    return {
      extension: engine.extension,
      compile: async (path, ...rest) => {
        const template = await engine.compile(path, ...rest);
        if (this.#templates.get(path) === true) this.#release(path);
        else if (this.#templates.has(path)) this.#templates.set(path, true);
        return this.#guarded(path, template);
      },
    };
  }

  /** Releases the templates of these destinations. */
  release(dests: readonly string[]): void {
    for (const dest of dests) {
      const path = this.#refused.get(dest);
      this.#refused.delete(dest);
      if (path !== undefined && this.#templates.has(path)) this.#release(path);
    }
  }

  #release(path: string): void {
    this.#templates.delete(path);
    this.#onRelease(path);
  }

  #guarded(path: string, template: Template): Template {
    return {
      ...template,
      render: (context) => {
        if (this.#templates.has(path)) {
          this.#refused.set(context.dest, path);
          throw new ConfetdError(
            'template',
            `${path} exceeded the renderer's memory limit, and isn't run again: edit it, or correct its keys and run confetctl retry ${shellQuote(context.dest)}`,
          );
        }
        this.#current.begin(path, context.deadlineMs - context.monotonicMs());
        try {
          return template.render(context);
        } finally {
          // A thread that runs out of memory is terminated before this line, so the path stays set.
          this.#current.path = '';
        }
      },
    };
  }
}
