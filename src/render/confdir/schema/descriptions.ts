/**
 * What editors, the reference and the man page say about each key, in Markdown. `table.key` takes precedence over `key`;
 * `.key` is a key at the top of a file.
 */
export const DESCRIPTIONS: Readonly<Record<string, string>> = {
  '.template':
    'A file to render. Write `[template]` for a single file, or `[[template]]` for each of several.',
  '.group': 'A file group: files that are replaced together or not at all, and share one reload.',
  '.hook': 'A command that runs, or a URL that gets a request, when keys change.',

  src: 'The path of the template, relative to `templates/`. A name that ends in `.hbs` means Handlebars, and any other name means a Go template.',
  dest: 'The file to write. A relative path starts at the working directory of confetd.',
  create_dest_dirs: 'Creates missing directories of `dest`, with mode 0755.',
  mode: 'The permissions of the file, such as `"0640"`. If unset, an existing file keeps its mode, and a new file gets 0644.',
  sensitive:
    'Keeps the content of the file, the values of its keys and the output of its commands out of logs, reports and the web page.',
  owner: 'The name of the user who owns the file. If unset, an existing file keeps its owner.',
  group: 'The name of the Unix group of the file. If unset, an existing file keeps its Unix group.',
  uid: 'The owner as a numeric ID. Takes precedence over `owner`.',
  gid: 'The Unix group as a numeric ID. Takes precedence over `group`.',
  in_place:
    'Overwrites the existing file instead of renaming a new file over it. Use this for a file that is bind-mounted into a container, which would not see a renamed file.',
  stage_dir:
    'The directory in which the new file is written and checked before it replaces `dest`. The default is the directory of `dest`.',
  backup: 'How many previous versions of the file to keep in the state directory, at most 100.',
  on_drift:
    'What to do when somebody edits the file by hand. `"repair"` overwrites the edit within `--interval` (10 minutes), and restores a missing file within a minute. `"report"` shows the edit in the status, and keeps it until the keys of the file change.',

  keys: 'Restricts the template to these keys and everything below them. If unset, the template can read all keys below `prefix`.',
  prefix:
    'A directory of keys, such as `"/production"`, that the template sees as `/`. It is also put in front of each entry of `keys`.',
  missing_key:
    'What happens when the template reads a key that does not exist. With `"error"`, the template fails. With `"zero"` or `"default"`, it gets empty text.',
  delimiters: 'What replaces `{{` and `}}` in a Go template and its includes, such as `["[[", "]]"]`.',
  for_each: 'Writes one file for each key or directory that matches a pattern, such as `"/sites/*"`.',
  prune: 'With `for_each`, removes a file when its key or directory is deleted.',

  min_entries:
    'Keeps the old file while the lists that the template reads have fewer valid keys than this in total. Set it to 0 if it is normal for the file to have no keys.',
  keep_expired:
    'Directories of servers, such as `["/services/web"]`, whose leased keys stay in the file if all of them expire together.',
  refuse_empty: 'Keeps the old file if the new one would contain only white space.',
  output_format: 'Keeps the old file if the new one is not valid in this format.',
  render_timeout: 'The maximum time for one run of the template.',
  max_output_bytes: 'The maximum size of the rendered file, in bytes.',

  service: 'The service that reads the file, such as `"nginx"`, or a systemd unit, such as `"app.service"`.',
  'service.name':
    'The name of the service or systemd unit, if `service` is a table. Which other settings the table can have depends on the service.',
  'service.allow_restart':
    'Allows confetd to restart the service if a reload is not enough for a change to take effect.',
  role: 'The file role, which tells confetd how the service uses the file. For example, a `"fragment"` is included by the main file. If unset, confetd infers the file role from the name or content of the file.',
  check_cmd: 'A command that checks the new file, whose path is `{{.src}}`, before it replaces the old file.',
  check_cmd_timeout: 'The maximum time for `check_cmd`.',
  verify_cmd:
    'A command that checks the whole configuration once the new files are in place. If it fails, the old files are restored.',
  verify_cmd_timeout: 'The maximum time for `verify_cmd`.',
  reload_cmd: 'A command that makes the service load the file after it has changed.',
  reload_cmd_timeout: 'The maximum time for `reload_cmd`, and for a slow reload of a `service`.',
  rollback_on_reload_failure: 'If `reload_cmd` fails, restores the old file and reloads again.',

  probe: 'A test that the service must pass after each change. If the test fails, the old file is restored.',
  'probe.http':
    "A URL that must return the expected status. Redirects aren't followed, and certificates aren't verified.",
  'probe.host':
    'The name of the site, which is sent in the `Host` header and in the TLS handshake (SNI). The default is the host of the URL. For nginx, it is required if the URL has an IP address or `localhost`.',
  'probe.status': 'The status that `http` must return. The default is any from 200 to 299.',
  'probe.tcp': 'A `HOST:PORT` that must accept a connection.',
  'probe.command': 'A command that must exit with 0.',
  'probe.timeout': 'The time within which all tests of the probe must succeed. The default is 5 s.',

  wait: 'Delays rendering until the keys have stopped changing, so that a burst of changes causes one reload.',
  'wait.min': 'How long to wait after the latest change. Each further change starts this time again.',
  'wait.max': 'The longest total wait if the keys keep changing. The default is four times `min`.',
  debounce: 'Another way to write `wait.min`, for compatibility with a fork of confd.',
  min_reload_interval:
    'The minimum time between two reloads. Changes that arrive in between are applied together by the next reload.',
  reload_splay:
    "Delays each change by a random time up to this duration, so that hosts don't all reload at once.",

  rollout: 'Applies a change to one host after another, and halts at the first failure. Requires `service`.',
  'rollout.name':
    'The name of the rollout. Hosts that use the same name take turns with each other. The default is the name of the service.',
  'rollout.parallel': 'The number of hosts that may change at the same time.',
  'rollout.healthy_for': 'How long the service must stay healthy before the next host begins.',

  'group.name':
    'The name of the file group in logs and in the status. By default, the file groups of a TOML file are numbered.',
  'group.template': 'One file of the file group, written as `[[group.template]]`.',

  'hook.keys':
    'The hook runs when one of these keys, or a key below them, changes. An entry may be a pattern, such as `/sites/*/cert`. The default is all keys below `prefix`.',
  'hook.min_entries':
    'Blocks the hook if a deletion or an expiry leaves fewer keys than this. If unset, only keys that seem to be lost block the hook. With 0, the hook may have no keys, and gets every deletion.',
  'hook.on_unchanged': 'Whether the hook runs when a key is written with the value that it already has.',
  'hook.on_start':
    'Whether the command also gets the keys that exist, when the daemon starts and when the hook or its `keys` are new.',
  'hook.prefix': 'A directory that is put in front of each entry of `keys`.',
  'hook.command':
    'The command to run. It gets each change in environment variables, and as a line of JSON on standard input.',
  'hook.url': 'A URL that gets each change as JSON, in a POST request. Set either `command` or `url`.',
  'hook.headers': 'Headers of the request, such as `["X-Team: shop"]`.',
  'hook.headers_file':
    'A file with further headers, one `Name: value` on each line. It is read for each request.',
  'hook.batch':
    'With `true`, one run gets all changes that are waiting. With `false`, each change has its own run. A command with `wait` or `debounce` must state which it wants.',
  'hook.after_files': 'Runs the hook only after the files that read the changed keys are up to date.',
  'hook.wait':
    'Delays the run until the keys have stopped changing. Takes `min` and `max`, like the `wait` of a template.',
  'hook.timeout': 'The maximum time for one run of the command, or for one request.',
  'hook.once': 'With `"host"`, every host runs the hook. With `"cluster"`, one host runs it for all.',
  'hook.sensitive':
    'Hides the output of the command. By default, it is hidden if the keys come from Vault, or if its `keys` overlap those of a sensitive file.',
};

export function describeKey(table: string, key: string): string | undefined {
  return DESCRIPTIONS[`${table}.${key}`] ?? DESCRIPTIONS[key];
}
