import { SUBCOMMAND_SUMMARIES } from '../config/index.js';
import type { Subcommand } from './commands/subcommand.js';

interface SubcommandEntry {
  readonly summary: string;
  load(): Promise<Subcommand>;
}

type Name = keyof typeof SUBCOMMAND_SUMMARIES;

const LOADERS: Readonly<Record<Name, SubcommandEntry['load']>> = {
  init: async () => (await import('./commands/init/init.js')).initSubcommand,
  render: async () => (await import('./commands/render.js')).renderSubcommand,
  validate: async () => (await import('./commands/validate.js')).validateSubcommand,
  schema: async () => (await import('./commands/schema.js')).schemaSubcommand,
  completion: async () => (await import('./commands/completion.js')).completionSubcommand,
};

/** The commands by name. A command's module is loaded when it runs, and must not import this one. */
export const SUBCOMMANDS: Readonly<Record<string, SubcommandEntry>> = Object.fromEntries(
  Object.entries(SUBCOMMAND_SUMMARIES).map(([name, summary]) => [
    name,
    { summary, load: LOADERS[name as Name] },
  ]),
);
