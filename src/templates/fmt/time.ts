/** Formats a time in Go's default layout in UTC, such as `2015-01-23 13:34:56.093 +0000 UTC`. */
export function formatTime(unixMs: number): string {
  return formatTimeLayout(unixMs, '2006-01-02 15:04:05.999 -0700 MST');
}

/** Like Go's Time.Format in UTC: the layout shows how Monday, 2 January 2006, 15:04:05 would be written. */
export function formatTimeLayout(unixMs: number, layout: string): string {
  const time = new Date(unixMs);
  const format = (element: string) => LAYOUT_ELEMENTS.get(element)?.(time) ?? formatFraction(time, element);
  return layout.replace(LAYOUT_PATTERN, format);
}

const DAYS = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday'];
const MONTHS = [
  'January',
  'February',
  'March',
  'April',
  'May',
  'June',
  'July',
  'August',
  'September',
  'October',
  'November',
  'December',
];

const LAYOUT_ELEMENTS = new Map<string, (time: Date) => string>([
  ['January', (time) => nameAt(MONTHS, time.getUTCMonth())],
  ['Jan', (time) => nameAt(MONTHS, time.getUTCMonth()).slice(0, 3)],
  ['Monday', (time) => nameAt(DAYS, time.getUTCDay())],
  ['Mon', (time) => nameAt(DAYS, time.getUTCDay()).slice(0, 3)],
  ['MST', () => 'UTC'],
  ['2006', (time) => String(time.getUTCFullYear()).padStart(4, '0')],
  ['06', (time) => twoDigits(time.getUTCFullYear() % 100)],
  ['01', (time) => twoDigits(time.getUTCMonth() + 1)],
  ['1', (time) => String(time.getUTCMonth() + 1)],
  ['02', (time) => twoDigits(time.getUTCDate())],
  ['_2', (time) => String(time.getUTCDate()).padStart(2)],
  ['2', (time) => String(time.getUTCDate())],
  ['002', (time) => String(dayOfYear(time)).padStart(3, '0')],
  ['15', (time) => twoDigits(time.getUTCHours())],
  ['03', (time) => twoDigits(time.getUTCHours() % 12 || 12)],
  ['3', (time) => String(time.getUTCHours() % 12 || 12)],
  ['04', (time) => twoDigits(time.getUTCMinutes())],
  ['4', (time) => String(time.getUTCMinutes())],
  ['05', (time) => twoDigits(time.getUTCSeconds())],
  ['5', (time) => String(time.getUTCSeconds())],
  ['PM', (time) => (time.getUTCHours() < 12 ? 'AM' : 'PM')],
  ['pm', (time) => (time.getUTCHours() < 12 ? 'am' : 'pm')],
  ['-0700', () => '+0000'],
  ['-07:00', () => '+00:00'],
  ['-07', () => '+00'],
  ['Z0700', () => 'Z'],
  ['Z07:00', () => 'Z'],
]);

/** Longer elements come first, in the order in which Go matches them. */
const LAYOUT_PATTERN =
  /January|Jan(?![a-z])|Monday|Mon(?![a-z])|MST|-07:00|-0700|-07|Z07:00|Z0700|2006|002|[.,](?:0+|9+)(?![0-9])|01|02|03|04|05|06|_2|15|1|2|3|4|5|PM|pm/g;

/** `.000` prints that many digits, and `.999` drops trailing zeros. A Time has millisecond precision. */
function formatFraction(time: Date, element: string): string {
  const digits = String(time.getUTCMilliseconds())
    .padStart(3, '0')
    .padEnd(element.length - 1, '0');
  const truncated = digits.slice(0, element.length - 1);
  if (element[1] === '0') return element[0] + truncated;
  const trimmed = truncated.replace(/0+$/, '');
  return trimmed === '' ? '' : element[0] + trimmed;
}

function dayOfYear(time: Date): number {
  return Math.floor((time.getTime() - Date.UTC(time.getUTCFullYear(), 0, 1)) / 86_400_000) + 1;
}

function twoDigits(number: number): string {
  return String(number).padStart(2, '0');
}

function nameAt(names: readonly string[], index: number): string {
  return names[index] ?? '';
}
