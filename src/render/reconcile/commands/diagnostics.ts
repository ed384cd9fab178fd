import { basename } from 'node:path';

/** Maximum number of diagnostics shown per run; later ones often follow from the first. */
const MAX_SHOWN = 3;
/** How many lines of a failed check are kept. Squid and Varnish print many after the one with the reason. */
export const MAX_CHECK_LINES = 20;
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
 * Returns the output of a command, in which a message about a line of the file has the form `NAME:LINE: MESSAGE` and is
 * followed by the line itself; undefined if the output names no line. Understands `FILE:12`, `FILE line 12` and
 * `line 12 of FILE`, which covers nginx, HAProxy, Apache, sshd, BIND and the many programs that report positions like
 * compilers do. The last of the other lines are kept, because many programs give the reason on a line of its own.
 */
export function diagnostics(output: string, examined: Examined): string | undefined {
  const { path, dest, content } = examined;
  const position = positionPattern(path, basename(path));
  const lines = relevantLines(output).map((line) => line.slice(0, MAX_LINE_CHARACTERS));
  const located: Part[] = [];
  const others: Part[] = [];
  for (let index = 0; index < lines.length; index++) {
    const line = lines[index] ?? '';
    const match = position.exec(line);
    if (match === null) {
      if (line.trim() !== '') others.push({ index, text: line });
      continue;
    }
    if (located.length === MAX_SHOWN) continue;
    const number = Number(match[1] ?? match[2] ?? match[3]);
    const after = line.slice(match.index + match[0].length).replace(/^['"]?(?:\.$|[\s\]):,]*)/, '');
    const before = `${beginning(lines, index)}${line.slice(0, match.index)}`.replace(
      /(?:\s+(?:in|at|on|parsing))?[\s['"(]*$/,
      '',
    );
    // Apache ends the line with a colon and explains on the next one.
    const rest = after || (/:\s*$/.test(line) ? lines[++index] : '');
    const message = [withoutPrefix(before), rest].join(' ').trim();
    const source = sourceLine(content, number);
    const text = `${basename(dest)}:${number}: ${message}${source && `\n  ${number} | ${source}`}`;
    located.push({ index, text });
  }
  if (located.length === 0) return undefined;
  // nginx and HAProxy give the reason with the position. Their other lines only say that the check has failed.
  const isComplete = lines.some((line) => NGINX_PREFIX.test(line) || HAPROXY_PREFIX.test(line));
  const kept = (isComplete ? [] : others.slice(-MAX_CHECK_LINES)).map(({ index, text }) => ({
    index,
    text: aboutDestination(text, examined),
  }));
  return [...located, ...kept]
    .sort((a, b) => a.index - b.index)
    .map(({ text }) => text)
    .join('\n');
}

/** What is shown for the line of an output at `index`. */
interface Part {
  readonly index: number;
  readonly text: string;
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
  const file = `"?(?:${names.map((name) => RegExp.escape(name)).join('|')})"?`;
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
