import type { FlagSet } from '../lib/flags/index.js';

/** A command of confetd other than the daemon. */
export interface Subcommand {
  /** The help, without the flags. */
  readonly usage: string;
  readonly flags: FlagSet;
  /** The values of its argument, for shell completion. */
  readonly suggestions?: readonly string[];
  /** Takes the arguments after the command's name. Prints any error, and returns the exit code. */
  run(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<number>;
}

interface SubcommandEntry {
  readonly summary: string;
  load(): Promise<Subcommand>;
}

/** The help, the completions and the man page list these commands. A command's module is loaded when it runs. */
export const SUBCOMMANDS: Readonly<Record<string, SubcommandEntry>> = {
  init: {
    summary: 'write a first configuration: nginx, haproxy, env or hook',
    load: async () => (await import('./commands/init/init.js')).initSubcommand,
  },
  render: {
    summary: 'print the files, or how they would change, without writing them',
    load: async () => (await import('./commands/render.js')).renderSubcommand,
  },
  validate: {
    summary: 'check conf.d and the templates, also with mock keys',
    load: async () => (await import('./commands/validate.js')).validateSubcommand,
  },
  schema: {
    summary: 'print the JSON Schema of conf.d, for editors',
    load: async () => (await import('./commands/schema.js')).schemaSubcommand,
  },
  completion: {
    summary: 'print a script that lets the shell complete commands and flags',
    load: async () => (await import('./commands/completion.js')).completionSubcommand,
  },
};
