import { describe, expect, test } from 'vitest';
import { parseValueType } from '../../../src/templates/value-types.ts';

const FIELDS = 'host=ip port=port meta.zone?=name';
const node = (fields: object): string => JSON.stringify({ host: '10.0.0.1', port: 80, ...fields });

describe.each<[string, readonly string[], readonly string[]]>([
  [
    'ip',
    ['10.0.0.1', '::1', 'fd00::5', '[::1]', '[FD00::7]', '[::ffff:10.0.0.1]', '[1:2:3:4:5:6:7:8]'],
    [
      '010.0.0.1',
      '10.1',
      '256.0.0.1',
      'fe80::1%eth0',
      '1:2:3:4:5:6:7::',
      'fd00::/8',
      '[10.0.0.1]',
      '[fe80::1%eth0]',
      '[1:2:3:4:5:6:7::]',
      '[::1',
      'db',
    ],
  ],
  [
    'host',
    ['db', 'db-1.Internal', 'shop_web_1', '3com.example', '10.0.0.1', '[::1]', `${'a'.repeat(63)}.b`],
    [
      '::1',
      '-db',
      'db-',
      'db.',
      'a..b',
      '10.1',
      '010.0.0.1',
      '0x7f',
      'UNIX',
      'bücher',
      'a'.repeat(64),
      `${'a.'.repeat(127)}a`,
    ],
  ],
  [
    'ip:port',
    ['10.0.0.1:80', '[::1]:65535'],
    ['10.0.0.1', 'db:80', '::1:80', ':80', '10.0.0.1:', '10.0.0.1:0'],
  ],
  ['bool', ['true', 'Off', 'YES', '0'], ['of', 'f', '2', 'enabled']],
  [
    'cidr',
    ['10.0.0.0/8', '0.0.0.0/0', '10.0.0.1/32', 'fd00::/128', '10.0.0.5', '2001:db8::7'],
    [
      '10.0.0.1/',
      '[::1]',
      'db',
      '10.0.0.0/33',
      '10.0.0.0/08',
      '10/8',
      '[fd00::]/8',
      'fd00::/129',
      'fe80::%eth0/64',
    ],
  ],
  ['duration', ['0', '500ms', '30s', '5m', '1h', '7d'], ['60', '1.5s', '30S', '1M', '030s', '1h30m', 's']],
  ['size', ['0', '512', '64k', '10M', '1g'], ['10MB', '1.5m', '010k', '-1', 'm', '1t']],
  ['host:port', ['db:80', '[::1]:80'], ['db', 'db:99999', 'db:080', 'db:80:80', 'unix:80', 'http://db:80']],
  [
    'url',
    ['http://db', 'postgres://10.0.0.1:5432/shop', 'https://[::1]:443/a/b.c'],
    [
      'db:80',
      '//db',
      'http://',
      'http://db:0',
      'http://u:p@db',
      'http://db/?a',
      'http://db/%0a',
      'http://::1',
    ],
  ],
  ['port', ['1', '65535'], ['0', '65536', '080', '+80', '8e1', '80.0', '0x50', '８０']],
  [
    'name',
    ['web', '_a.B-1', '7', 'x'.repeat(63)],
    ['-a', '..', 'a:b', 'a/b', '$a', 'a*', '\u212a', 'x'.repeat(64)],
  ],
  ['number', ['0', '-2.5', '1000000'], ['007', '1.', '.5', '1e3', 'NaN', '1'.repeat(16)]],
  ['-1..256', ['-1', '0', '256'], ['-2', '-0', '257', '1.5']],
])('the type %s', (type, accepted, rejected) => {
  const check = parseValueType(type);

  test('accepts its values, and rejects others', () => {
    expect([...accepted, ...rejected].filter((value) => check(value) === undefined)).toEqual(accepted);
  });

  test('rejects anything but white space before or after a value', () => {
    const padded = accepted.flatMap((value) =>
      Array.from('\0;#"{$\x85\u200b').flatMap((extra) => [value + extra, extra + value]),
    );
    expect(['', '\n', ...padded].filter((value) => check(value) === undefined)).toEqual([]);
    expect(accepted.filter((value) => check(` ${value}\r\n`) !== undefined)).toEqual([]);
  });
});

test.each<[string, readonly string[], readonly string[]]>([
  [
    'json',
    ['{}', '{"a":[1]}\n'],
    ['', '[]', 'null', '1', '{"a":1e999}', '{a:1}', `${'{"a":'.repeat(1e5)}1${'}'.repeat(1e5)}`],
  ],
  ['jsonArray', ['[]'], ['{}', 'null', '[1']],
  [
    FIELDS,
    [
      node({}),
      node({ port: '80' }),
      node({ meta: { zone: 'a' } }),
      node({ meta: { zone: null }, other: ';' }),
    ],
    [
      '[]',
      ...[{ host: null }, { host: ['10.0.0.1'] }, { port: 80.5 }, { port: '80;' }, { port: true }].map(node),
      ...[{ meta: 'a' }, { meta: null }, { meta: { zone: 'a b' } }, { meta: { zone: 1 } }].map(node),
      '{"host":"10.0.0.1","port":80,"host":"the last one counts"}',
    ],
  ],
])('the type %s accepts only JSON of that form', (type, accepted, rejected) => {
  const check = parseValueType(type);
  expect([...accepted, ...rejected].filter((value) => check(value) === undefined)).toEqual(accepted);
});

test('a field of JSON needs no quotes to be a switch or a size', () => {
  const check = parseValueType('up=bool max=size');
  expect(check('{"up":false,"max":1024}')).toBeUndefined();
  expect(check('{"up":1,"max":true}')).toContain('its field max');
});

test('an error names the field, and not its value', () => {
  expect(parseValueType(FIELDS)(node({ port: 'SECRET' }))).toBe(
    'its field port must be a whole number from 1 to 65535',
  );
});

test.each(['', 'constructor', '9..1', 'a=b', 'a=', 'host=ip port'])('%j is not a type', (type) => {
  expect(() => parseValueType(type)).toThrow(/expected/);
});

test.each([
  ['/\\d+r/[sm]/', ['20r/s', '5r/m\n'], ['20r/s;', 'x20r/s', '20r/s\n5r/m', '']],
  ['/a|ab/', ['a', 'ab'], ['abc', 'ba', 'a\nb']],
  ['/(?m)^a$/', ['a'], ['a\nb']],
  ['/[a-z]{1,3}=x, y z=1/', ['ab=x, y z=1'], ['abcd=x, y z=1', '{"z":1}']],
  ['[/a b|[/]/]', ['["a b","/"]'], ['["a"]', 'a b']],
  [
    'path=/(/\\w+)+/ tags?=[/a=b, c/] n=/[12]|true/ port?=port',
    ['{"path":"/a/b","n":1}', '{"path":"/a","tags":["a=b, c"],"n":true,"port":80}'],
    ['{"path":"/a\\n","n":1}', '{"path":"/a","n":3}', '{"path":"/a","n":1,"port":0}', '{"n":1}'],
  ],
  ['a=/x\\/ b=y/', ['{"a":"x/ b=y"}'], ['{"a":"x","b":"y"}']],
  ['/(a+)+b/', ['aab'], ['a'.repeat(20_000)]],
])('the type %s must match the whole value', (type, accepted, rejected) => {
  const check = parseValueType(type);
  expect([...accepted, ...rejected].filter((value) => check(value) === undefined)).toEqual(accepted);
});

test.each([
  ['/', 'expected a slash at its end'],
  ['/a/i', 'begin with /(?i)'],
  ['a=/x b=ip', 'expected a slash at its end'],
  ['/(a/', '/(a/ is not a valid regular expression: '],
  ['a=[/(?=x)/]', 'is not a valid regular expression'],
])('the type %s is an error', (type, message) => {
  expect(() => parseValueType(type)).toThrow(message);
});

test('a regular expression is quoted only if the template spells it', () => {
  expect(parseValueType('a=/x/', true)('{}')).toBe('its field a must match /x/');
  expect(parseValueType('a=/x/')('{}')).toBe('its field a must match the regular expression of its type');
});
