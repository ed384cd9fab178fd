import { basename } from 'node:path';

/** Maximum number of diagnostics shown per run; later ones often follow from the first. */
const MAX_SHOWN = 3;
const MAX_LINE_CHARACTERS = 1_000;
const MAX_SOURCE_CHARACTERS = 200;
const MAX_QUOTED_LINES = 5;

/** A file that a command has examined, possibly under the name of a staged file that no longer exists. */
export interface Examined {
  readonly path: string;
  readonly dest: string;
  readonly content?: Buffer | undefined;
  /** Whether its lines may be shown although the command's output is redacted. */
  readonly isPublic?: boolean;
}

/**
 * Returns what a command says about the lines of a file, as `NAME:LINE: MESSAGE` followed by the line itself;
 * undefined if its output names no line. Understands `FILE:12`, `FILE line 12` and `line 12 of FILE`, which covers
 * nginx, HAProxy, Apache, sshd, BIND and the many programs that report positions like compilers do.
 */
export function diagnostics(output: string, { path, dest, content }: Examined): string | undefined {
  const name = basename(dest);
  const position = positionPattern(path, basename(path));
  const lines = relevantLines(output);
  const found: string[] = [];
  for (const [index, whole] of lines.entries()) {
    const line = whole.slice(0, MAX_LINE_CHARACTERS);
    const match = position.exec(line);
    if (match === null) continue;
    const number = Number(match[1] ?? match[2] ?? match[3]);
    const after = line.slice(match.index + match[0].length).replace(/^['"]?[\s\]):,]*/, '');
    const before = `${beginning(lines, index)}${line.slice(0, match.index)}`.replace(
      /(?:\s+(?:in|at|on|parsing))?[\s['"(]*$/,
      '',
    );
    // Apache ends the line with a colon and explains on the next one.
    const rest = after || (/:\s*$/.test(line) ? lines[index + 1] : '');
    // HAProxy may name the position in the middle of a sentence. What others put before it is only a prefix.
    const start = after === '' || HAPROXY_PREFIX.test(before) ? withoutPrefix(before) : '';
    const message = [start, rest].join(' ').trim();
    const source = sourceLine(content, number);
    found.push(`${name}:${number}: ${message}${source && `\n  ${number} | ${source}`}`);
    if (found.length === MAX_SHOWN) break;
  }
  return found.length === 0 ? undefined : found.join('\n');
}

/**
 * The first line of one of the files that a command names, as `NAME:LINE`, or for a public file as `NAME:LINE (TEXT)`;
 * undefined if it names none. Only the number is taken from the output, so the result needs no redaction. Only whole paths
 * count, because `db:1234` may as well be the content of a file called `db`.
 */
export function firstPosition(output: string, files: readonly Examined[]): string | undefined {
  const relevant = relevantLines(output).join('\n');
  for (const { path, dest, content, isPublic } of files) {
    const match = relevant.includes(path) ? positionPattern(path).exec(relevant) : null;
    if (match === null) continue;
    const number = Number(match[1] ?? match[2] ?? match[3]);
    const source = isPublic ? sourceLine(content, number) : '';
    return `${basename(dest)}:${number}${source && ` (${source})`}`;
  }
  return undefined;
}

/** The warnings of HAProxy and nginx name lines too, but aren't the cause if there is an error. */
function relevantLines(output: string): readonly string[] {
  const lines = output.split('\n');
  const prefixOf = (line: string) => (NGINX_PREFIX.exec(line) ?? /^\[[A-Z]+\]/.exec(line))?.[0] ?? '';
  const hasError = lines.some((line) => /\[(?:ALERT|emerg)\]/.test(prefixOf(line)));
  return hasError ? lines.filter((line) => !/\[(?:WARNING|warn)\]/.test(prefixOf(line))) : lines;
}

/** One of its three groups is the number of the line. */
function positionPattern(...names: readonly string[]): RegExp {
  const file = `"?(?:${names.map(escaped).join('|')})"?`;
  return new RegExp(`${file}(?::(\\d+)(?::\\d+)?|,? line (\\d+))|(?:on |at |in )?line (\\d+) of ${file}`);
}

/** The output, with the name of the staged file replaced by that of the destination. */
export function aboutDestination(output: string, { path, dest }: Examined): string {
  return output.replaceAll(path, dest).replaceAll(basename(path), basename(dest));
}

/** nginx starts messages with `nginx: [emerg] `, or in its log with `2026/12/17 07:23:51 [emerg] 4206#4206: `. */
const NGINX_PREFIX = /^(?:[\w./-]+: \[\w+\] |[\d/]+ [\d:]+ \[\w+\] [\d#]+: )/;
/** HAProxy starts them with `[ALERT]    (71) : config : `, or before version 2.4 with `[ALERT] 350/072351 (71) : `. */
const HAPROXY_PREFIX = /^\[[A-Z]+\][\s\d/]*\(\d+\) :(?: config :)?/;

/**
 * The lines before the one at `index` that belong to the same message: nginx quotes a wrong value with its line breaks,
 * and names the position after it.
 */
function beginning(lines: readonly string[], index: number): string {
  for (let first = index; first >= Math.max(0, index - MAX_QUOTED_LINES); first--)
    if (NGINX_PREFIX.test(lines[first] ?? ''))
      return lines
        .slice(first, index)
        .map((line) => `${line.slice(0, MAX_LINE_CHARACTERS)}\\n`)
        .join('');
  return '';
}

function withoutPrefix(text: string): string {
  return text.replace(
    [NGINX_PREFIX, HAPROXY_PREFIX].find((prefix) => prefix.test(text)) ?? /^[\w./-]+: /,
    '',
  );
}

function sourceLine(content: Buffer | undefined, number: number): string {
  const line = content?.toString('utf8').split('\n', number)[number - 1] ?? '';
  return line.trim().slice(0, MAX_SOURCE_CHARACTERS);
}

function escaped(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|/-]/g, '\\$&');
}
