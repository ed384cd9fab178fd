import { hostname } from 'node:os';
import { type Log, type LogLevel, logTo } from '../io/index.js';
import { printable, printableJson } from '../text/index.js';

const WORDS = { debug: 'DEBUG', info: 'INFO', warn: 'WARNING', error: 'ERROR' } as const;

/**
 * confd's log format: `TIME HOST confetd[PID]: LEVEL message`. Fields that the message doesn't mention follow as
 * `name=value`, such as the file that failed or the command that ran. A daemon writes a line break in an entry as `\n`,
 * so that searches find whole entries.
 */
export function textLog(
  level: LogLevel,
  write: (line: string) => void,
  { isDaemon = false }: { readonly isDaemon?: boolean } = {},
): Log {
  const source = `${hostname()} confetd[${process.pid}]`;
  return logTo((word, fields, message) => {
    const error = 'error' in fields && typeof fields.error === 'string' ? `: ${fields.error}` : '';
    const [first = '', ...rest] = `${message}${error}`.trimEnd().split('\n');
    const facts = factsOf(fields, message, isDaemon ? LEFT_OUT : LEFT_OUT_ONCE);
    const text = isDaemon ? [first, ...rest].join('\\n') + facts : [first + facts, ...rest].join('\n');
    write(`${rfc3339(new Date())} ${source}: ${WORDS[word]} ${printable(text)}\n`);
  }, level);
}

/** Already part of the message, or useful only to programs, which read --log-format json. */
const LEFT_OUT = new Set(['error', 'resource']);
/** A one-shot run has one revision. */
const LEFT_OUT_ONCE = new Set([...LEFT_OUT, 'revision', 'because']);
const MAX_FACT_CHARACTERS = 2_000;

function factsOf(fields: object, message: string, leftOut: ReadonlySet<string>): string {
  return Object.entries(fields)
    .filter(([name, value]) => value !== undefined && value !== '' && !leftOut.has(name))
    .map(([name, value]) => [name, textOf(value)] as const)
    .filter(([, text]) => !isIn(message, text))
    .map(([name, text]) => {
      const short = text.slice(0, MAX_FACT_CHARACTERS);
      return ` ${name}=${/[\s"=]/.test(short) ? JSON.stringify(short) : short}`;
    })
    .join('');
}

function textOf(value: unknown): string {
  if (value instanceof Error) return value.stack ?? String(value);
  return Array.isArray(value) ? value.join(',') : String(value);
}

/** Whether a message contains a value. A number or a single word, such as a member's name, may be there by chance. */
function isIn(message: string, text: string): boolean {
  return /\W/.test(text) && message.includes(text);
}

/** Local time with a precision of one second, like Go's time.RFC3339. */
export function rfc3339(date: Date): string {
  const offset = -date.getTimezoneOffset();
  const local = new Date(date.getTime() + offset * 60_000).toISOString().slice(0, 19);
  if (offset === 0) return `${local}Z`;
  const minutes = Math.abs(offset);
  const two = (count: number): string => String(Math.floor(count)).padStart(2, '0');
  return `${local}${offset < 0 ? '-' : '+'}${two(minutes / 60)}:${two(minutes % 60)}`;
}

/** The daemon's JSON format. */
export function jsonLog(least: LogLevel, write: (line: string) => void): Log {
  return logTo((level, fields, msg) => {
    const time = new Date().toISOString();
    write(`${printableJson(JSON.stringify({ level, time, pid: process.pid, ...fields, msg }))}\n`);
  }, least);
}
