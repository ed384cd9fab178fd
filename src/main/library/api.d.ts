// The interface of the npm package, as `import { render, validate } from 'confetd'` sees it. The build copies this file,
// so it must not import anything.

/**
 * Keys by their full names, such as `{ '/app/port': 80 }`, or nested as in a YAML file: `{ app: { port: 80 } }`. A map or
 * a list stands for the keys below its name. For a key whose value is JSON, use `JSON.stringify`.
 */
// An index signature would reject every value whose type is an interface.
export type Keys = object;

export type Environment = Readonly<Record<string, string | undefined>>;

/** `lines` refuses only line breaks, and `none` nothing. */
export type Syntax =
  | 'nginx'
  | 'haproxy'
  | 'haproxy-map'
  | 'haproxy-list'
  | 'json'
  | 'yaml'
  | 'toml'
  | 'xml'
  | 'shell'
  | 'properties'
  | 'lines'
  | 'none';

export interface TemplateText {
  readonly text: string;
  /** Default: `handlebars`. */
  readonly language?: 'handlebars' | 'go';
  readonly file?: never;
}

export interface TemplateFile {
  /** `*.hbs` is Handlebars, and any other name is a Go template. */
  readonly file: string;
  /** The templates directory, which has the partials and includes. Default: the directory of `file`. */
  readonly directory?: string;
  readonly text?: never;
}

export interface RenderInput {
  /** Default: the variables in the option `env`, as for `confetd render env`. */
  readonly keys?: Keys;
  /** The variables for `getenv`. Default: `process.env`. */
  readonly env?: Environment;
  /** Replace `{{` and `}}` in a Go template. */
  readonly delimiters?: readonly [left: string, right: string];
  /** The syntax that no value may become a part of. Default: what the name of `file` shows, as `a.yaml.hbs` does. */
  readonly syntax?: Syntax;
  /** The directory with your own helpers, such as CONFDIR/helpers. Its `*.js` and `*.cjs` files are run. Default: none. */
  readonly helpers?: string;
  /** For the template of a `for_each`: the key of the item, such as `/sites/shop`. */
  readonly item?: string;
  /** Receives the warnings about keys that a function such as `validGets` has skipped, and about mistakes in the template. */
  readonly onWarning?: (message: string) => void;
}

export type RenderOptions = (TemplateText | TemplateFile) & RenderInput;

/** A position is 0 if it is unknown. Lines start at 1. Columns start at 1 too, but at 0 in Go templates, as in Go. */
export interface Position {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

export class TemplateError extends Error implements Position {
  private constructor();
  readonly name: 'TemplateError';
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

export interface Problem extends Position {
  readonly severity: 'error' | 'warning';
  readonly message: string;
}

export interface ValidateOptions {
  /** The variables for `${NAME}` in conf.d. Default: `process.env`. */
  readonly env?: Environment;
}

/**
 * Renders a template with these keys, and returns the text. Rejects with a {@link TemplateError} if the template can't
 * be read or fails, and with a TypeError if an option is invalid, unknown, or only for the other kind of template.
 */
export function render(options: RenderOptions): Promise<string>;

/**
 * Checks the directory that contains conf.d and templates, as `confetd validate` does, and returns its problems. Runs
 * no command, but loads the helpers. Rejects with a TypeError if an option is invalid or unknown.
 */
export function validate(confdir: string, options?: ValidateOptions): Promise<Problem[]>;
