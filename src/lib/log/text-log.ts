import { hostname } from 'node:os';
import { maskCredentials } from '../credentials/protection.ts';
import { type Log, type LogLevel, logTo } from '../io/log.ts';
import { printable } from '../text/printable.ts';

const LEVEL_NAMES = { debug: 'DEBUG', info: 'INFO', warn: 'WARNING', error: 'ERROR' } as const;

/**
 * Writes confd's log format: `TIME HOST confetd[PID]: LEVEL message`. Fields that the message doesn't mention follow as
 * `name=value`, such as the file that failed or the command that ran. A daemon writes a line break in an entry as `\n`,
 * so that searches find whole entries. In systemd's journal, which adds the rest itself, a line begins with the level.
 */
export function textLog(
  level: LogLevel,
  write: (line: string, level: keyof Log) => void,
  { isDaemon = false, isJournal = false }: { readonly isDaemon?: boolean; readonly isJournal?: boolean } = {},
): Log {
  const source = `${hostname()} confetd[${process.pid}]`;
  return logTo((entryLevel, fields, message) => {
    const [first = '', ...rest] = messageLines(fields, message);
    const suffix = formatFields(fields, message, isDaemon ? OMITTED_FIELDS : OMITTED_FIELDS_ONETIME);
    const text = isDaemon ? [first, ...rest].join('\\n') + suffix : [first + suffix, ...rest].join('\n');
    const prefix = isJournal ? '' : `${rfc3339(new Date())} ${source}: `;
    write(`${prefix}${LEVEL_NAMES[entryLevel]} ${printable(text)}\n`, entryLevel);
  }, level);
}

/**
 * Writes `HH:MM:SS LEVEL message` and the fields, for a person who watches a daemon. Further lines of a message are
 * indented, so that they can't be taken for entries. `write` gets text in which only the colors are control characters.
 */
export function terminalLog(
  level: LogLevel,
  write: (text: string) => void,
  { dim, red, yellow }: Readonly<Record<'dim' | 'red' | 'yellow', (text: string) => string>>,
): Log {
  const styles = { debug: dim, info: dim, warn: yellow, error: red };
  return logTo((entryLevel, fields, message) => {
    const time = dim(new Date().toTimeString().slice(0, 8));
    const [first = '', ...rest] = messageLines(fields, message).map((line) => printable(line));
    const suffix = printable(formatFields(fields, message, OMITTED_FIELDS));
    const head = `${time} ${styles[entryLevel](LEVEL_NAMES[entryLevel])} ${first}${suffix && dim(suffix)}`;
    write(`${[head, ...rest].join('\n  ')}\n`);
  }, level);
}

function messageLines(fields: object, message: string): string[] {
  const error = 'error' in fields && typeof fields.error === 'string' ? `: ${fields.error}` : '';
  return maskCredentials(`${message}${error}`).trimEnd().split('\n');
}

/** Fields that are already part of the message, or useful only to programs, which read --log-format json. */
const OMITTED_FIELDS = new Set(['error', 'resource']);
/** A one-shot run has only one revision, and only one reason to render. */
const OMITTED_FIELDS_ONETIME = new Set([...OMITTED_FIELDS, 'revision', 'because']);
const MAX_FIELD_LENGTH = 2_000;

function formatFields(fields: object, message: string, omitted: ReadonlySet<string>): string {
  return Object.entries(fields)
    .filter(([name, value]) => value !== undefined && value !== '' && !omitted.has(name))
    .map(([name, value]) => [name, maskCredentials(formatValue(value))] as const)
    .filter(([, text]) => !mentions(message, text))
    .map(([name, text]) => {
      const clipped = text.slice(0, MAX_FIELD_LENGTH);
      return ` ${name}=${/[\s"=]/.test(clipped) ? JSON.stringify(clipped) : clipped}`;
    })
    .join('');
}

function formatValue(value: unknown): string {
  if (value instanceof Error) return value.stack ?? String(value);
  return Array.isArray(value) ? value.join(',') : String(value);
}

/** Whether a message contains a value. A number or a single word, such as a member's name, may be there by chance. */
function mentions(message: string, text: string): boolean {
  return /\W/.test(text) && message.includes(text);
}

/** Local time with a precision of one second, like Go's time.RFC3339. */
export function rfc3339(date: Date): string {
  const offset = -date.getTimezoneOffset();
  const local = new Date(date.getTime() + offset * 60_000).toISOString().slice(0, 19);
  if (offset === 0) return `${local}Z`;
  const minutes = Math.abs(offset);
  const twoDigits = (count: number): string => String(Math.floor(count)).padStart(2, '0');
  return `${local}${offset < 0 ? '-' : '+'}${twoDigits(minutes / 60)}:${twoDigits(minutes % 60)}`;
}
