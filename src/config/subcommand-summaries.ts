/** The commands of confetd other than the daemon, as the help, the completions and the manual list them. */
export const SUBCOMMAND_SUMMARIES = {
  init: 'write a first configuration: nginx, haproxy, env or hook',
  render: 'preview the files; or render one template, and start a program',
  validate: 'check conf.d and the templates, also with mock keys',
  schema: 'print the JSON Schema of conf.d, for editors',
  completion: 'print a script that lets the shell complete commands and flags',
} as const;
