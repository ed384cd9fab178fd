import { describe, expect, test } from 'vitest';
import { readRecipe } from '../../../../../src/render/confdir/recipes/read-recipe.ts';
import type { Recipe } from '../../../../../src/render/confdir/recipes/types.ts';
import {
  BAD_REGEXP,
  BAD_SIGNAL,
  EMPTY_FILE,
  RELOAD_CMD_PER_FILE,
  SIGNAL_WITHOUT_PROOF,
  UNKNOWN_PLACEHOLDER,
} from '../../../../support/messages.ts';

function read(lines: readonly string[], base?: Recipe) {
  return readRecipe(Buffer.from(lines.join('\n')), 'web.toml', 'web', base);
}

function valid(lines: readonly string[], base?: Recipe): Recipe {
  const { recipe, problems } = read(lines, base);
  expect(problems).toEqual([]);
  if (recipe === undefined) throw new Error('no recipe');
  return recipe;
}

const EXIT = 'proof = { exit = true }';

describe('a recipe', () => {
  test('needs only a proof', () => {
    expect(valid([EXIT])).toEqual({
      name: 'web',
      checkUser: 'unit',
      hasDriverCheck: false,
      hasDriverStart: false,
      checkArgs: [],
      localAddresses: [],
      files: ['web.toml'],
      title: 'web',
      tested: [],
      limits: '',
      programs: [],
      versionCmd: undefined,
      checkCmd: undefined,
      verifyCmd: undefined,
      reload: undefined,
      restartFor: [],
      startCmd: undefined,
      listen: [],
      proof: { type: 'exit' },
      proofTimeoutMs: 5_000,
      healthyForMs: 500,
      probe: undefined,
      roles: [],
      settings: new Map(),
    });
  });

  test.each([
    ['{ workers = "^web: worker$", timeout = "3s" }', { type: 'workers', title: '^web: worker$' }],
    ['{ sockets = true }', { type: 'sockets' }],
    [
      '{ sockets = true, or_log = "ready", refused = "error" }',
      { type: 'sockets', orLog: { type: 'log', loaded: 'ready', refused: 'error' } },
    ],
    ['{ log = "ready", refused = "error" }', { type: 'log', loaded: 'ready', refused: 'error' }],
    ['{ haproxy = "/run/master.sock" }', { type: 'haproxy', socket: '/run/master.sock' }],
    [
      '{ command = ["webctl", "status"], changes = "since (.*)" }',
      { type: 'query', query: { command: ['webctl', 'status'] }, changes: 'since (.*)', refused: undefined },
    ],
    [
      '{ http = "http://a/metrics", changes = "time (.*)", refused = "ok 0" }',
      { type: 'query', query: { http: 'http://a/metrics' }, changes: 'time (.*)', refused: 'ok 0' },
    ],
    [
      '{ socket = "/run/web", send = "uptime", changes = ".*" }',
      { type: 'query', query: { socket: '/run/web', send: 'uptime' }, changes: '.*', refused: undefined },
    ],
  ])('has one of the proofs: %s', (proof, expected) => {
    expect(valid([`proof = ${proof}`]).proof).toEqual(expected);
  });

  test('reloads by a signal, a command, a restart or not at all, and has settings with a default, an explanation or neither', () => {
    const recipe = valid([
      'reload_signal = "hup"',
      'check_cmd = "web -t {{src}} {{{options}}}"',
      "listen = ['^listen (\\S+)']",
      'probe = { http = "http://{{address}}/", timeout = "2s" }',
      'proof = { sockets = true }',
      '[settings]',
      'options = ""',
      'address = { default = "a:80", help = "Where it listens." }',
      'unit = { help = "Its unit." }',
    ]);
    expect(recipe).toMatchObject({
      reload: { signal: 'SIGHUP' },
      probe: { http: 'http://{{address}}/', tcp: undefined, timeoutMs: 2_000 },
    });
    expect(Object.fromEntries(recipe.settings)).toEqual({
      options: { fallback: '', help: '' },
      address: { fallback: 'a:80', help: 'Where it listens.' },
      unit: { fallback: undefined, help: 'Its unit.' },
    });
    expect(valid(['reload_cmd = "webctl reload"', EXIT]).reload).toEqual({ command: 'webctl reload' });
    expect(valid(['restart = true', EXIT]).reload).toBe('restart');
  });

  test('extends another one: only the keys that it sets are different', () => {
    const base = valid([
      'title = "Web"',
      'check_cmd = "web -t {{src}} -p {{port}}"',
      'reload_signal = "SIGHUP"',
      'proof = { workers = "w", timeout = "3s" }',
      '[settings]',
      'config = "/etc/web.conf"',
      'port = { default = "80", help = "Its port." }',
    ]);
    const own = valid(
      [
        'reload_cmd = "webctl reload {{port}} {{host}}"',
        'proof = { timeout = "9s" }',
        '[settings]',
        'port = "81"',
        'host = "a"',
      ],
      base,
    );
    expect(own).toEqual({
      ...base,
      files: ['web.toml', 'web.toml'],
      reload: { command: 'webctl reload {{port}} {{host}}' },
      proofTimeoutMs: 9_000,
      settings: new Map([
        ['config', { fallback: '/etc/web.conf', help: '' }],
        ['port', { fallback: '81', help: 'Its port.' }],
        ['host', { fallback: 'a', help: '' }],
      ]),
    });
    expect(valid(['# nothing'], base)).toEqual({ ...base, files: own.files });
  });

  test.each([
    ['timeout = "9s"', 90_000],
    ['slow = true', 0],
    ['slow = false', undefined],
  ])('with %s in its proof has a slowMs of %s', (field, slowMs) => {
    const base = valid([
      'programs = ["web"]',
      'reload_signal = "SIGHUP"',
      'proof = { workers = "w", slow = "90s" }',
    ]);
    expect(valid([`proof = { ${field} }`], base).proof).toEqual({ type: 'workers', title: 'w', slowMs });
  });
});

describe('an error in a recipe', () => {
  test.each([
    [['title = "a"'], /^0:0 proof is missing: write proof = \{ exit = true \}/],
    [['', 'proof = {}'], /^2:9 proof needs exactly one of exit, workers/],
    [['proof = { exit = true, sockets = true }'], /^1:9 proof needs exactly one of exit, workers/],
    [['proof = { exit = false }'], /^1:18 exit = false proves nothing: write exit = true/],
    [['proof = { workers = "(" }'], new RegExp(String.raw`^1:21 "\(" is ${BAD_REGEXP}: `)],
    [
      [
        'driver = "nginx"',
        'reload_cmd = "a"',
        'proof = { exit = true }',
        'probe = { http = "http://127.0.0.1/" }',
      ],
      /probe needs a host/,
    ],
    [['proof = { http = "http://a" }'], /^1:1 changes is missing: write a regular expression/],
    [['proof = { socket = "/s", changes = "a" }'], /^1:1 send is missing: write send = "…"/],
    [['proof = { sockets = true, tiemout = 1 }'], /^1:27 unknown key tiemout: did you mean timeout\?/],
    [
      [EXIT, 'reload_signal = "HUP"'],
      new RegExp(`^1:9 ${SIGNAL_WITHOUT_PROOF}: use reload_cmd, or another proof`),
    ],
    [[EXIT, 'check = "a"'], /^2:1 unknown key check: /],
    [
      ['proof = { sockets = true }', 'reload_cmd = "a"', 'reload_signal = "HUP"'],
      /^3:17 reload_cmd and reload_signal both reload/,
    ],
    [
      ['proof = { sockets = true }', 'reload_signal = "SIGFOO"'],
      new RegExp(`^2:17 reload_signal = "SIGFOO" ${BAD_SIGNAL}`),
    ],
    [[EXIT, 'reload_cmd = "a {{src}}"'], new RegExp(`^2:14 ${RELOAD_CMD_PER_FILE}`)],
    [[EXIT, 'restart = true', 'reload_cmd = "a"'], /^2:11 reload_cmd and restart both reload the service/],
    [[EXIT, 'listen = ["^listen"]'], /^2:10 "\^listen" has no group: put the part/],
    [
      [EXIT, 'check_cmd = "web {{{optons}}}"', '[settings]', 'options = ""'],
      new RegExp(
        String.raw`^2:13 check_cmd: \{\{optons\}\} ${UNKNOWN_PLACEHOLDER} of this recipe: did you mean \{\{options\}\}\?`,
      ),
    ],
    [
      [EXIT, 'start_cmd = "web {{x}}"'],
      new RegExp(String.raw`^2:13 start_cmd: \{\{x\}\} ${UNKNOWN_PLACEHOLDER} .* write x = "…" under \[set`),
    ],
    [[EXIT, '[settings]', 'src = "a"'], /^3:7 "src" can't be the name of a setting/],
    [
      [EXIT, '[settings]', 'config = "/etc/{{version}}"'],
      new RegExp(
        String.raw`^3:10 the default of config contains \{\{version\}\}, which ${UNKNOWN_PLACEHOLDER} above it`,
      ),
    ],
    [[EXIT, '[settings]', 'port = 80'], /^3:8 port is 80: expected text in quotes/],
    [[EXIT, '[settings]', 'port = { defalt = "80" }'], /^3:10 unknown key defalt: did you mean default\?/],
    [
      [EXIT, '[settings]', 'version = { find = "/opt/app" }'],
      /^3:\d+ find needs an absolute path with one \*/,
    ],
    [['a = '], /^1:5 not valid TOML/],
    [[''], new RegExp(`^1:1 ${EMPTY_FILE}`)],
  ])('names its position and what to write: %j', (lines, expected) => {
    const { recipe, problems } = read(lines);
    expect(recipe).toBeUndefined();
    expect(problems.map(({ line, column, message }) => `${line}:${column} ${message}`)).toEqual([
      expect.stringMatching(expected),
    ]);
  });
});
