/**
 * What editors, the reference and the man page say about each key, in Markdown. `table.key` takes precedence over `key`;
 * `.key` is a key at the top of a file.
 */
export const DESCRIPTIONS: Readonly<Record<string, string>> = {
  '.template': 'A file to render: `[template]` for one, or `[[template]]` for each of several.',
  '.group': 'Files that are replaced together or not at all, and share one reload.',
  '.hook': 'A command that runs, or a URL that gets a request, when keys change.',
  '.register': 'A key that stays in the store as long as a service on this host is healthy.',

  src: 'The template, relative to `templates/`. `*.hbs` is Handlebars; any other name is a Go template.',
  dest: 'The file to write. A relative path starts at the working directory of confetd.',
  create_dest_dirs: 'Creates missing directories of `dest`, with mode 0755.',
  mode: 'The permissions, such as `"0640"`. If unset, an existing file keeps its mode, and a new one gets 0644.',
  sensitive:
    'Keeps the content, its keys’ values and the output of commands out of logs, reports and the web page.',
  owner: 'The owner, by name. If unset, an existing file keeps its owner.',
  group: 'The group, by name. If unset, an existing file keeps its group.',
  uid: 'The owner, by number. Takes precedence over `owner`.',
  gid: 'The group, by number. Takes precedence over `group`.',
  in_place: 'Overwrites the file instead of replacing it, for a file that is bind-mounted into a container.',
  stage_dir: 'Where the new file is written and checked; by default next to the old one.',
  backup: 'The number of previous versions to keep, at most 100.',
  on_drift: 'What to do with a file that was edited by hand.',

  keys: 'The keys that the template can read, each with everything below it; by default all below the prefix.',
  prefix: 'Is prepended to the keys of this table, and removed from the names that a template sees.',
  missing_key: 'Whether reading a missing key fails the render, or gives empty text (`zero` and `default`).',
  delimiters: 'What replaces `{{` and `}}` in a Go template and its includes, such as `["[[", "]]"]`.',
  for_each: 'Writes one file for each key or directory that matches a pattern, such as `"/sites/*"`.',
  prune: 'With `for_each`: removes a file when its key is deleted.',

  min_entries: 'Keeps the old file while there are fewer keys than this.',
  refuse_empty: 'Keeps the old file if the new one would contain only white space.',
  output_format: 'Keeps the old file if the new one is not valid in this format.',
  render_timeout: 'The maximum time for one run of the template.',
  max_output_bytes: 'The maximum size of the rendered file.',

  service: 'The service that reads the file, such as `"nginx"`, or a systemd unit, such as `"app.service"`.',
  'service.name': 'The service or unit, if `service` is a table. The other keys depend on it.',
  'service.allow_restart': 'Restarts the service for a change that a reload does not put into force.',
  role: 'What the file is to its service, such as `"fragment"`. By default, its name or content decides.',
  check_cmd: 'Checks the new file, `{{.src}}`, before it replaces the old one.',
  check_cmd_timeout: 'The maximum time for `check_cmd`.',
  verify_cmd:
    'Checks the whole configuration after the replacement. If it fails, the old files are restored.',
  verify_cmd_timeout: 'The maximum time for `verify_cmd`.',
  reload_cmd: 'Reloads the service after the file has changed.',
  reload_cmd_timeout: 'The maximum time for `reload_cmd`.',
  rollback_on_reload_failure: 'If `reload_cmd` fails, restores the old file and reloads again.',

  probe: 'What the service must answer after each change. Otherwise the old file is restored.',
  'probe.http': 'A URL that must return a status from 200 to 399.',
  'probe.tcp': 'A `HOST:PORT` that must accept a connection.',
  'probe.command': 'A command that must exit with 0.',
  'probe.timeout': 'The time within which all parts must succeed; by default 5 s, in a registration 2 s.',

  wait: 'Waits for further changes before rendering.',
  'wait.min': 'How long to wait after the latest change.',
  'wait.max': 'How long to wait in total; by default four times `min`.',
  debounce: 'The same as `wait` with only `min`, as in confd’s fork.',
  min_reload_interval: 'The minimum time between two reloads. Changes in between share the next one.',
  reload_splay: 'The maximum random delay before a change, so that hosts don’t all reload at once.',

  rollout: 'Changes one host after another, and halts at the first failure. Requires a `service`.',
  'rollout.name':
    'Hosts with the same name take part in the same rollout; by default the name of the service.',
  'rollout.parallel': 'The number of hosts that may change at the same time.',
  'rollout.healthy_for': 'How long the service must stay healthy before the next host begins.',

  'group.name': 'The name of the group in logs and in the status; by default its number in the file.',
  'group.template': 'A file of the group.',

  'hook.keys':
    'The keys whose changes run the command, each with everything below it. An entry may be a pattern, such as `/sites/*/cert`.',
  'hook.min_entries':
    'Blocks the hook if a deletion leaves fewer keys than this. With 0, all keys may expire together.',
  'hook.on_unchanged': 'Whether a put of the value that a key already has runs the command.',
  'hook.prefix': 'Is prepended to `keys`.',
  'hook.command': 'The command. It gets the changes on standard input, one JSON object per line.',
  'hook.url': 'Instead of a command: the URL that gets each change as JSON, in a POST request.',
  'hook.headers': 'Headers of the request, such as `["X-Team: shop"]`.',
  'hook.headers_file':
    'A file with further headers, one `Name: value` on each line. It is read for each request.',
  'hook.batch':
    'Whether one run gets all changes that are waiting, or only one. By default `true` for a command, and `false` for a URL.',
  'hook.after_files':
    'Runs only after the files that read a change have been applied, and not for a rejected value.',
  'hook.wait': 'Waits for further changes before running.',
  'hook.timeout': 'The maximum time for one run.',
  'hook.once': 'Whether each host runs the command, or only one host of the cluster.',
  'hook.sensitive': 'Hides the output of the command. It is the default if the keys come from Vault.',

  'register.key': 'The key to keep in the store.',
  'register.prefix': 'Is prepended to `key`.',
  'register.value': 'Its value, such as the address of the service.',
  'register.ttl': 'How soon the key disappears when the host fails or is cut off.',
  'register.probe': 'What the service must answer for the key to stay in the store.',
  'register.probe_interval': 'The time between two probes.',
};

export function describeKey(table: string, key: string): string | undefined {
  return DESCRIPTIONS[`${table}.${key}`] ?? DESCRIPTIONS[key];
}
