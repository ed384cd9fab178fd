/** `lines` only keeps a value on its line, and `none` refuses nothing. */
export const SYNTAXES = [
  'nginx',
  'haproxy',
  'haproxy-map',
  'haproxy-list',
  'json',
  'yaml',
  'toml',
  'xml',
  'shell',
  'properties',
  'lines',
  'none',
] as const;
export type Syntax = (typeof SYNTAXES)[number];

/** How a rendered file is read. */
export interface FileSyntax {
  readonly name: Syntax;
  /** Why it applies, as a clause that follows "because". */
  readonly reason: string;
  /** Set for a `.env` file, which may be read by `--env-file` instead of a shell. */
  readonly isEnvFile?: boolean;
  /** Set if `lines` only applies because no other is known, so that `escape` can't tell what the reader needs. */
  readonly isUnknown?: boolean;
}
