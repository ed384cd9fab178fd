// Every setting of conf.d, with its type, default and description. The parser, the JSON Schema and the reference follow
// from these declarations. A default that depends on other settings is in the description, and in the code that reads
// the setting. So are the rules that involve several settings.

import { SYNTAXES } from '../../../lib/syntax/index.ts';
import { setting } from './setting.ts';
import {
  BOOLEAN,
  choice,
  command,
  DELIMITERS,
  duration,
  HOOK_NAME,
  integer,
  MODE,
  NAME_OR_TABLE,
  TEXT,
  TEXT_OR_EMPTY,
  table,
  tableOrTables,
  tables,
  texts,
} from './value-types.ts';

/** Just under V8's maximum string length. */
export const MAX_OUTPUT_BYTES = 512 * 1024 * 1024 - 32;
/** For more versions, a version control system is the better tool. */
const MAX_BACKUPS = 100;
/** A user or group ID. -1, the default in confd, means "unchanged", and so does (uid_t)-1 to chown(2). */
const ID = integer(-1, 0xffff_fffe);
const CHECK_TIMEOUT_MS = 30_000;

export const OUTPUT_FORMATS = ['json', 'yaml', 'toml', 'xml'] as const;

/** The settings of a file that need no code to read them: each is a field of `Resource`, by the same name. */
export const PLAIN_FILE = {
  createDestDirs: setting('create_dest_dirs', BOOLEAN, {
    default: false,
    description: 'Creates missing directories of `dest`, with mode 0755.',
  }),
  onDrift: setting('on_drift', choice(['repair', 'report']), {
    default: 'repair',
    description:
      'What to do when somebody edits the file by hand. `"repair"` overwrites the edit within `--interval` (10 minutes), and restores a missing file within a minute. `"report"` shows the edit in the status, and keeps it until the keys of the file change.',
  }),
  // `default` is the name in Go's text/template.
  missingKey: setting('missing_key', choice(['error', 'zero'], { default: 'zero' }), {
    default: 'error',
    description:
      'What happens when the template reads a key that does not exist. With `"error"`, the template fails. With `"zero"` or `"default"`, it gets empty text.',
  }),
  delimiters: setting('delimiters', DELIMITERS, {
    description: 'What replaces `{{` and `}}` in a Go template and its includes, such as `["[[", "]]"]`.',
  }),
  syntax: setting('syntax', choice(SYNTAXES), {
    description:
      'How the file is read. The template fails if a value would become a part of this syntax. `"lines"` refuses only line breaks, and `"none"` nothing. If unset, confetd infers the syntax from the name of the file, its service and its commands.',
  }),
  refuseEmpty: setting('refuse_empty', BOOLEAN, {
    default: false,
    description: 'Keeps the old file if the new one would contain only white space.',
  }),
  backup: setting('backup', integer(0, MAX_BACKUPS), {
    default: 0,
    description: `How many previous versions of the file to keep in the state directory, at most ${MAX_BACKUPS}.`,
  }),
  inPlace: setting('in_place', BOOLEAN, {
    default: false,
    description:
      'Overwrites the existing file instead of renaming a new file over it. Use this for a file that is bind-mounted into a container, which would not see a renamed file.',
  }),
};

/** The settings of one file, also in a file group. */
export const FILE = {
  src: setting('src', TEXT, {
    ifMissing: 'src = "nginx.hbs" under [template]',
    description:
      'The path of the template, relative to `templates/`. A name that ends in `.hbs` means Handlebars, and any other name means a Go template.',
  }),
  dest: setting('dest', TEXT, {
    ifMissing: 'dest = "/etc/app.conf" under [template]',
    description: 'The file to write. A relative path starts at the working directory of confetd.',
  }),
  mode: setting('mode', MODE, {
    description:
      'The permissions of the file, such as `"0640"`. If unset, an existing file keeps its mode, and a new file gets 0644 unless it is [private](#private-files).',
  }),
  owner: setting('owner', TEXT_OR_EMPTY, {
    description: 'The name of the user who owns the file. If unset, an existing file keeps its owner.',
  }),
  group: setting('group', TEXT_OR_EMPTY, {
    description: 'The name of the Unix group of the file. If unset, an existing file keeps its Unix group.',
  }),
  uid: setting('uid', ID, {
    description: 'The owner as a numeric ID. Takes precedence over `owner`.',
  }),
  gid: setting('gid', ID, {
    description: 'The Unix group as a numeric ID. Takes precedence over `group`.',
  }),
  sensitive: setting('sensitive', BOOLEAN, {
    description:
      'Keeps the content of the file, the values of its keys and the output of its commands out of logs, reports and the web page.',
  }),
  stageDir: setting('stage_dir', TEXT, {
    description:
      'The directory in which the new file is written and checked before it replaces `dest`. The default is the directory of `dest`.',
  }),

  keys: setting('keys', texts(), {
    description:
      'Restricts the template to these keys and everything below them. If unset, the template can read all keys below `prefix`.',
  }),
  prefix: setting('prefix', TEXT_OR_EMPTY, {
    default: '',
    description:
      'A directory of keys, such as `"/production"`, that the template sees as `/`. It is also put in front of each entry of `keys`.',
  }),
  forEach: setting('for_each', TEXT, {
    description: 'Writes one file for each key or directory that matches a pattern, such as `"/sites/*"`.',
  }),
  prune: setting('prune', BOOLEAN, {
    default: true,
    description: 'With `for_each`, removes a file when its key or directory is deleted.',
  }),

  minEntries: setting('min_entries', integer(0), {
    description:
      'Keeps the old file while the lists that the template reads have fewer valid keys than this in total. Set it to 0 if it is normal for the file to have no keys.',
  }),
  keepExpired: setting('keep_expired', texts('["/services/web"]'), {
    description:
      'Directories of servers, such as `["/services/web"]`, whose leased keys stay in the file if all of them expire together.',
  }),
  // `yml` is the name in the maintained fork of confd.
  outputFormat: setting('output_format', choice(OUTPUT_FORMATS, { yml: 'yaml' }), {
    description: 'Keeps the old file if the new one is not valid in this format.',
  }),
  renderTimeoutMs: setting('render_timeout', duration(), {
    default: 10_000,
    description: 'The maximum time for one run of the template.',
  }),
  maxOutputBytes: setting('max_output_bytes', integer(1, MAX_OUTPUT_BYTES), {
    default: 64 * 1024 * 1024,
    description: 'The maximum size of the rendered file, in bytes.',
  }),

  role: setting('role', TEXT, {
    description:
      'The file role, which tells confetd how the service uses the file. For example, a `"fragment"` is included by the main file. If unset, confetd infers the file role from the name or content of the file.',
  }),
  checkCmd: setting('check_cmd', command('unset'), {
    description:
      'A command that checks the new file, whose path is `{{.src}}`, before it replaces the old file.',
  }),
  checkTimeoutMs: setting('check_cmd_timeout', duration('zero'), {
    default: CHECK_TIMEOUT_MS,
    description: 'The maximum time for `check_cmd`.',
  }),

  ...PLAIN_FILE,
};

/** The keys of `service = { … }` that all recipes have. Each recipe declares its others. */
export const SERVICE = {
  name: setting('name', TEXT, {
    ifMissing: 'service = { name = "nginx", … }',
    description:
      'The name of the service or systemd unit, if `service` is a table. Which other settings the table can have depends on the service.',
  }),
  allowsRestart: setting('allow_restart', BOOLEAN, {
    default: false,
    description:
      'Allows confetd to restart the service if a reload is not enough for a change to take effect.',
  }),
};

export const PROBE = {
  http: setting('http', TEXT, {
    description:
      "A URL that must return the expected status. Redirects aren't followed, and certificates aren't verified.",
  }),
  host: setting('host', TEXT, {
    description:
      'The name of the site, which is sent in the `Host` header and in the TLS handshake (SNI). The default is the host of the URL. For nginx, it is required if the URL has an IP address or `localhost`.',
  }),
  status: setting('status', integer(200, 599), {
    description: 'The status that `http` must return. The default is any from 200 to 299.',
  }),
  tcp: setting('tcp', TEXT, {
    description: 'A `HOST:PORT` that must accept a connection.',
  }),
  command: setting('command', command(), {
    description: 'A command that must exit with 0.',
  }),
  timeoutMs: setting('timeout', duration(), {
    default: 5_000,
    description: 'The time within which all tests of the probe must succeed.',
  }),
};

export const WAIT = {
  minMs: setting('min', duration('zero'), {
    ifMissing: 'wait = { min = "1s", max = "5s" }',
    description: 'How long to wait after the latest change. Each further change starts this time again.',
  }),
  maxMs: setting('max', duration(), {
    description: 'The longest total wait if the keys keep changing. The default is four times `min`.',
  }),
};

export const ROLLOUT = {
  name: setting('name', TEXT, {
    description:
      'The name of the rollout. Hosts that use the same name take turns with each other. The default is the name of the service.',
  }),
  parallel: setting('parallel', integer(1, 1_000), {
    default: 1,
    description: 'The number of hosts that may change at the same time.',
  }),
  healthyForMs: setting('healthy_for', duration('zero'), {
    default: 10_000,
    description: 'How long the service must stay healthy before the next host begins.',
  }),
};

/** What happens after a file has been replaced. The files of a file group share these settings. */
export const RELOAD = {
  service: setting('service', NAME_OR_TABLE, {
    description:
      'The service that reads the file, such as `"nginx"`, or a systemd unit, such as `"app.service"`.',
  }),
  probe: setting('probe', table(PROBE, '{ http = "http://127.0.0.1/health" }'), {
    description:
      'A test that the service must pass after each change. If the test fails, the old file is restored.',
  }),
  verifyCmd: setting('verify_cmd', command('unset'), {
    description:
      'A command that checks the whole configuration once the new files are in place. If it fails, the old files are restored.',
  }),
  verifyTimeoutMs: setting('verify_cmd_timeout', duration('zero'), {
    default: CHECK_TIMEOUT_MS,
    description: 'The maximum time for `verify_cmd`.',
  }),
  reloadCmd: setting('reload_cmd', command('unset'), {
    description: 'A command that makes the service load the file after it has changed.',
  }),
  reloadTimeoutMs: setting('reload_cmd_timeout', duration('zero'), {
    default: 60_000,
    description: 'The maximum time for `reload_cmd`, and for a slow reload of a `service`.',
  }),
  rollbackOnReloadFailure: setting('rollback_on_reload_failure', BOOLEAN, {
    default: false,
    description: 'If `reload_cmd` fails, restores the old file and reloads again.',
  }),

  wait: setting('wait', table(WAIT, '{ min = "1s", max = "5s" }'), {
    description:
      'Delays rendering until the keys have stopped changing, so that a burst of changes causes one reload.',
  }),
  debounceMs: setting('debounce', duration('zero'), {
    description: 'Another way to write `wait.min`, for compatibility with a fork of confd.',
  }),
  minReloadIntervalMs: setting('min_reload_interval', duration('zero'), {
    description:
      'The minimum time between two reloads. Changes that arrive in between are applied together by the next reload.',
  }),
  reloadSplayMs: setting('reload_splay', duration('zero'), {
    default: 0,
    description:
      "Delays each change by a random time up to this duration, so that hosts don't all reload at once.",
  }),
  rollout: setting('rollout', table(ROLLOUT, '{ parallel = 1, healthy_for = "10s" }'), {
    description:
      'Applies a change to one host after another, and halts at the first failure. Requires `service`.',
  }),
};

export const TEMPLATE = { ...FILE, ...RELOAD };

export const GROUP = {
  name: setting('name', TEXT, {
    description:
      'The name of the file group in logs and in the status. By default, the file groups of a TOML file are numbered.',
  }),
  templates: setting('template', tables(FILE), {
    description: 'One file of the file group, written as `[[group.template]]`.',
  }),
  ...RELOAD,
};

/** The settings of a hook that need no code to read them: each is a field of `Hook`, by the same name. */
export const PLAIN_HOOK = {
  minEntries: setting('min_entries', integer(0), {
    description:
      'Blocks the hook if a deletion or an expiry leaves fewer keys than this. If unset, only keys that seem to be lost block the hook. With 0, the hook may have no keys, and gets every deletion.',
  }),
  onUnchanged: setting('on_unchanged', choice(['skip', 'run']), {
    default: 'skip',
    description: 'Whether the hook runs when a key is written with the value that it already has.',
  }),
  onStart: setting('on_start', choice(['skip', 'run']), {
    default: 'skip',
    description:
      'Whether the command also gets the keys that exist, when the daemon starts and when the hook or its `keys` are new.',
  }),
  attempts: setting('attempts', integer(1), {
    description:
      '[Blocks the hook](#attempts) after this many failed or interrupted runs of one change. By default, there is no limit.',
  }),
  timeoutMs: setting('timeout', duration(), {
    default: 60_000,
    description: 'The maximum time for one run of the command, or for one request.',
  }),
  sensitive: setting('sensitive', BOOLEAN, {
    description:
      'Hides the output of the command. By default, it is hidden if the keys come from Vault, if one of its keys [looks like a secret](#sensitive), or if its `keys` overlap those that a sensitive file masks.',
  }),
  once: setting('once', choice(['host', 'cluster']), {
    default: 'host',
    description: 'With `"host"`, every host runs the hook. With `"cluster"`, one host runs it for all.',
  }),
  batch: setting('batch', BOOLEAN, {
    default: false,
    description:
      'With `true`, one run gets all changes that are waiting, up to [a limit](#batches). With `false`, each change has its own run. A command with `wait` or `debounce` must state which it wants.',
  }),
  afterFiles: setting('after_files', BOOLEAN, {
    default: false,
    description: 'Runs the hook only after the files that read the changed keys are up to date.',
  }),
  optional: setting('optional', BOOLEAN, {
    default: false,
    description: 'With `true`, no wait waits for the hook, and [its failure is only a warning](#optional).',
  }),
};

export const HOOK = {
  name: setting('name', HOOK_NAME, {
    description:
      'The [name of the hook](#name) in commands and messages. By default, the hooks of a TOML file are numbered, as in `notify#1`.',
  }),
  command: setting('command', command(), {
    description:
      'The command to run. It gets each change in environment variables, and as a line of JSON on standard input.',
  }),
  url: setting('url', TEXT, {
    description: 'A URL that gets each change as JSON, in a POST request. Set either `command` or `url`.',
  }),
  headers: setting('headers', texts('["Authorization: Bearer TOKEN"]'), {
    description: 'Headers of the request, such as `["X-Team: shop"]`.',
  }),
  headersFile: setting('headers_file', TEXT, {
    description: 'A file with further headers, one `Name: value` on each line. It is read for each request.',
  }),
  onGap: setting('on_gap', choice(['run', 'skip']), {
    description:
      'What a [gap](#gaps) does to a command without batches: `"run"` runs it without a key, and `"skip"` does nothing. By default, a gap is a warning, unless `command` names `CONFETD_GAP`.',
  }),
  ...PLAIN_HOOK,

  // A hook shares the following settings with a file. Only their descriptions differ.
  keys: {
    ...FILE.keys,
    description:
      'The hook runs when one of these keys, or a key below them, changes. An entry may be a pattern, such as `/sites/*/cert`. The default is all keys below `prefix`.',
  },
  prefix: { ...FILE.prefix, description: 'A directory that is put in front of each entry of `keys`.' },
  wait: {
    ...RELOAD.wait,
    description:
      'Delays the run until the keys have stopped changing. Takes `min` and `max`, like the `wait` of a template.',
  },
  debounceMs: RELOAD.debounceMs,
};

/** The top of a file. */
export const ROOT = {
  templates: setting('template', tableOrTables(TEMPLATE, '{ src = "…", dest = "…" }'), {
    description:
      'A file to render. Write `[template]` for a single file, or `[[template]]` for each of several.',
  }),
  groups: setting('group', tables(GROUP), {
    description: 'A file group: files that are replaced together or not at all, and share one reload.',
  }),
  hooks: setting('hook', tables(HOOK, [HOOK.command, HOOK.url]), {
    description: 'A command that runs, or a URL that gets a request, when keys change.',
  }),
};
