/** The paths that are compiled into an nginx. Relative ones refer to the prefix, which `-p` replaces. */
export interface Build {
  /** Undefined if it is the working directory. */
  readonly prefix: string | undefined;
  readonly config: string;
  readonly pidFile: string;
  /** May be `stderr`. */
  readonly log: string;
}

/** Reads the output of `nginx -V`. An option that it lacks has the default of the `configure` script. */
export function parseBuild(output: string): Build | undefined {
  const [, line] = /^configure arguments:(.*)$/m.exec(output) ?? [];
  if (line === undefined) return undefined;
  const words = (line.match(/(?:'[^']*'|\S)+/g) ?? []).map((word) => word.replaceAll("'", ''));
  const option = (name: string): string | undefined =>
    words.findLast((word) => word.startsWith(`${name}=`))?.slice(name.length + 1);
  const program = /^Angie version/m.test(output) ? 'angie' : 'nginx';
  const prefix = option('--prefix') ?? `/usr/local/${program}`;
  return {
    prefix: prefix.startsWith('/') ? prefix : undefined,
    config: option('--conf-path') || `conf/${program}.conf`,
    pidFile: option('--pid-path') || `logs/${program}.pid`,
    log: option('--error-log-path') || 'logs/error.log',
  };
}
