import { ConfetdError } from '../../lib/index.js';
import type { Template, TemplateEngine } from './types.js';

/** What a renderer's thread starts with. */
export interface QuarantineData {
  /** The memory of a {@link CurrentTemplate}. */
  readonly current: SharedArrayBuffer;
  /** Paths of the templates that were running when an earlier thread ran out of memory. */
  readonly templates: readonly string[];
}

/** Linux's PATH_MAX, including the NUL at the end. */
const MAX_PATH_BYTES = 4096;

/** The path of the template that is running, in shared memory, where the main thread finds it after a crash. */
export class CurrentTemplate {
  readonly shared: SharedArrayBuffer;
  readonly #bytes: Buffer;

  constructor(shared = new SharedArrayBuffer(MAX_PATH_BYTES)) {
    this.shared = shared;
    this.#bytes = Buffer.from(shared);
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
 * Keeps a template that has ended the renderer's thread from ending the next one too, which would stop all other files.
 * This is for memory that a library allocates within one call, where the render's own budget can't be checked.
 */
export class Quarantine {
  readonly #current: CurrentTemplate;
  /** By path: whether this thread has compiled the template. It is compiled again only if it has been edited. */
  readonly #templates: Map<string, boolean>;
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

  releaseAll(): void {
    for (const path of this.#templates.keys()) this.#release(path);
  }

  #release(path: string): void {
    this.#templates.delete(path);
    this.#onRelease(path);
  }

  #guarded(path: string, template: Template): Template {
    return {
      files: template.files,
      render: (context) => {
        if (this.#templates.has(path)) {
          throw new ConfetdError(
            'template',
            `${path} exceeded the renderer's memory limit, and isn't run again: edit it, or correct its keys and run confetctl render retry ${context.dest}`,
          );
        }
        this.#current.path = path;
        try {
          return template.render(context);
        } finally {
          // A thread that is out of memory ends without running this.
          this.#current.path = '';
        }
      },
    };
  }
}
