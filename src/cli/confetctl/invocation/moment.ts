// A point in the history, as a user writes it: a revision, a time or an age.

import { parseInteger } from '../../../lib/flags/index.ts';
import { parseDuration } from '../../../lib/index.ts';
import { badArguments } from './command.ts';

/** In Unix milliseconds. The history shows whole seconds, so a time that ends with its seconds stands for all of that second. */
export interface Time {
  readonly firstMs: number;
  readonly lastMs: number;
}

/** A number is a revision. */
export type Moment = number | Time;

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

const AGE =
  /^(?=\d)(?:(?<weeks>\d+)w)?(?:(?<days>\d+(?:\.\d+)?)d)?(?<rest>(?:[\d.]+(?:h|ms|m|s))*)(?: ago)?$/;
const DAY = /(?<day>\d{4}-\d\d-\d\d|today|yesterday)/;
const CLOCK = /(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?/;
const ZONE = /(?<zone>Z|UTC|(?<sign>[+-])(?<zoneHours>[01]\d)(?::?(?<zoneMinutes>[0-5]\d))?)/;
const TIME = new RegExp(
  `^(?=.)(?:${DAY.source}(?:$|[T ](?=.)))?(?:${CLOCK.source}(?: ?${ZONE.source})?)?$`,
  'i',
);

/** Parses the value of the flag `name`. A time without a zone is local, and a day alone stands for its start. */
export function parseMoment(name: string, text: string, nowMs: number): Moment {
  const invalid = (problem: string): Error => badArguments(`--${name} ${JSON.stringify(text)}: ${problem}`);
  const revision = parseInteger(text);
  if (revision !== undefined && revision >= 0) return revision;
  const ageMs = parseAge(text);
  // Times before 1970 are all before the history.
  if (ageMs !== undefined) return exactly(Math.max(0, Math.floor(nowMs - ageMs)));
  const parts = TIME.exec(text)?.groups;
  if (parts === undefined)
    throw invalid(
      'expected a revision such as 41, an age such as 90m, 2h or 3d, or a time such as 14:30, yesterday, "2026-12-23 14:30" or 2026-12-23T13:30:00Z',
    );

  const { day = 'today', hour, minute = '00', second, fraction, zone, sign, zoneHours, zoneMinutes } = parts;
  const zoneMs =
    (sign === '-' ? -1 : 1) * (Number(zoneHours ?? 0) * 60 + Number(zoneMinutes ?? 0)) * MINUTE_MS;
  const date = dateOf(day, nowMs + (zone === undefined ? localOffsetMs(nowMs) : zoneMs));
  const written = `${date}T${(hour ?? '0').padStart(2, '0')}:${minute}:${second ?? '00'}`;
  const asUtcMs = Date.parse(`${written}Z`);
  // Date.parse takes February 30 for a day in March.
  if (Number.isNaN(asUtcMs) || !new Date(asUtcMs).toISOString().startsWith(written))
    throw invalid('there is no such date or time');
  // Where the clocks skip midnight, the day starts later.
  if (hour === undefined) return exactly(new Date(written).getTime());

  const offsets = zone === undefined ? localOffsetsAt(asUtcMs) : [zoneMs];
  if (offsets[0] === undefined) throw invalid('the local clocks have skipped that time');
  if (offsets.length > 1)
    throw invalid(`the local clocks have shown that time twice: add ${offsets.map(zoneText).join(' or ')}`);
  const firstMs = asUtcMs - offsets[0] + Number((fraction ?? '').padEnd(3, '0').slice(0, 3));
  return { firstMs, lastMs: second !== undefined && fraction === undefined ? firstMs + 999 : firstMs };
}

function exactly(unixMs: number): Time {
  return { firstMs: unixMs, lastMs: unixMs };
}

/** Go's durations, and days and weeks, such as `1d12h`. */
function parseAge(text: string): number | undefined {
  const { weeks, days, rest } = AGE.exec(text)?.groups ?? {};
  const restMs = rest === '' ? 0 : parseDuration(rest ?? '');
  return restMs === undefined ? undefined : (Number(weeks ?? 0) * 7 + Number(days ?? 0)) * DAY_MS + restMs;
}

/** Returns a date such as `2026-12-23`. `clockMs` is what the clocks of the zone show now, taken as UTC. */
function dateOf(day: string, clockMs: number): string {
  const daysAgo = ['today', 'yesterday'].indexOf(day.toLowerCase());
  return daysAgo < 0 ? day : new Date(clockMs - daysAgo * DAY_MS).toISOString().slice(0, 10);
}

function localOffsetMs(unixMs: number): number {
  return -new Date(unixMs).getTimezoneOffset() * MINUTE_MS;
}

/** The offsets with which the local clocks show a time: one, or none or two when daylight saving time begins or ends. */
function localOffsetsAt(asUtcMs: number): readonly number[] {
  const nearby = new Set([asUtcMs - DAY_MS, asUtcMs + DAY_MS].map(localOffsetMs));
  return [...nearby].filter((offsetMs) => localOffsetMs(asUtcMs - offsetMs) === offsetMs);
}

/** Such as `+01:00`. */
function zoneText(offsetMs: number): string {
  return `${offsetMs < 0 ? '-' : '+'}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
}
