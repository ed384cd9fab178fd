/** What an editor shows for each key. `table.key` takes precedence over `key`; `.key` is a key at the top of a file. */
export const DESCRIPTIONS: Readonly<Record<string, string>> = {
  '.template': 'A file to render: [template] for one, or [[template]] for each of several.',
  '.group': 'Files that are replaced together or not at all, and share one reload.',
  '.hook': 'A command that runs when keys change.',
  '.register': 'A key that stays in the store as long as this host is healthy.',

  src: 'The template, relative to templates/. *.hbs is Handlebars; any other name is a Go template.',
  dest: 'The file to write. A relative path starts at the working directory of confetd.',
  create_dest_dirs: 'Creates the directory of dest if it is missing.',
  mode: 'The permissions of the file, as octal text such as "0644".',
  sensitive: 'Keeps the content out of logs, reports and the web page.',
  owner: 'The owner of the file, by name.',
  group: 'The group of the file, by name.',
  uid: 'The owner of the file, by number.',
  gid: 'The group of the file, by number.',
  in_place: 'Overwrites the existing file instead of replacing it, for bind-mounted files.',
  stage_dir: 'Where the new file is written first; by default next to the old one.',

  keys: 'The keys that the template can read, each with everything below it, such as ["/services"].',
  prefix: 'Is prepended to the keys of this table, and removed from the names that a template sees.',
  prefix_mode: 'Whether the flag --prefix replaces prefix, or is joined with it.',
  missing_key: 'What a lookup of a missing key does.',
  delimiters: 'What begins and ends an action of a Go template instead of {{ and }}, such as ["[[", "]]"].',
  for_each: 'Writes one file for each key that matches a pattern such as "/sites/*". Put {{name}} into dest.',
  prune: 'With for_each: removes a file when its key is deleted.',

  min_entries: 'Keeps the old file while there are fewer keys than this.',
  refuse_empty: 'Keeps the old file if the new one would be empty.',
  output_format: 'Keeps the old file if the new one is not valid in this format.',
  render_timeout: 'The maximum time for rendering the template, such as "10s".',
  max_output_bytes: 'The maximum size of the rendered file.',

  service:
    'The service that reads the file, or a systemd unit. confetd checks the file and reloads the service.',
  'service.name': 'The service, or a systemd unit such as "app.service". The other keys depend on it.',
  'service.allow_restart': 'Restarts the service for a change that a reload does not put into force.',
  role: 'What the file is to its service, such as "zone". By default, its name or content decides that.',
  check_cmd: 'Checks the new file, {{.src}}, before it replaces the old one.',
  check_cmd_timeout: 'The maximum time for check_cmd, such as "30s".',
  verify_cmd: 'Checks the whole configuration after the replacement. If it fails, the old file is restored.',
  verify_cmd_timeout: 'The maximum time for verify_cmd, such as "30s".',
  reload_cmd: 'Reloads the service after the file has changed.',
  reload_cmd_timeout: 'The maximum time for reload_cmd, such as "1m".',
  rollback_on_reload_failure: 'Restores the old file if reload_cmd fails.',
  backup: 'The number of previous versions to keep.',
  on_drift: 'What to do with a file that was edited by hand.',

  probe: 'What the service must answer after each change. Otherwise the old file is restored.',
  'probe.http': 'A URL that must return a status from 200 to 399.',
  'probe.tcp': 'A HOST:PORT that must accept a connection.',
  'probe.command': 'A command that must exit with 0.',
  'probe.timeout': 'The time within which the probe must succeed, such as "5s".',

  wait: 'Waits for further changes before rendering.',
  'wait.min': 'How long to wait after the latest change, such as "1s".',
  'wait.max': 'How long to wait in total; by default four times min.',
  debounce: 'The same as wait with only min, such as "1s".',
  min_reload_interval: 'The minimum time between two reloads, such as "5s".',
  reload_splay: 'The maximum random delay before a reload, so that hosts don’t all reload at once.',

  rollout: 'Changes one host after another, and stops at the first failure. Requires a service.',
  'rollout.name': 'Hosts with the same name share the slots; by default the name of the service.',
  'rollout.parallel': 'The number of hosts that may change at the same time.',
  'rollout.healthy_for': 'How long the service must stay healthy before the next host begins, such as "10s".',

  'group.name': 'The name of the group in logs and in the status.',
  'group.template': 'A file of the group.',

  'hook.keys': 'The keys whose changes run the command, each with everything below it.',
  'hook.command': 'The command. It gets the changes on standard input, one JSON object per line.',
  'hook.timeout': 'The maximum time for the command, such as "1m".',
  'hook.once': 'Whether each host runs the command, or only one host of the cluster.',

  'register.key': 'The key to keep in the store.',
  'register.value': 'Its value, such as the address of the service.',
  'register.ttl': 'How soon the key disappears when the host fails, such as "10s".',
  'register.probe': 'What the service must answer for the key to stay in the store.',
  'register.probe_interval': 'The time between two probes, such as "2s".',
};

export function describeKey(table: string, key: string): string | undefined {
  return DESCRIPTIONS[`${table}.${key}`] ?? DESCRIPTIONS[key];
}
