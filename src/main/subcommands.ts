import { SUBCOMMAND_SUMMARIES } from '../config/index.ts';
import type { Subcommand } from './commands/subcommand.ts';

interface SubcommandEntry {
  readonly summary: string;
  load(): Promise<Subcommand>;
}

type Name = keyof typeof SUBCOMMAND_SUMMARIES;

const LOADERS: Readonly<Record<Name, SubcommandEntry['load']>> = {
  init: async () => (await import('./commands/init/init.ts')).initSubcommand,
  render: async () => (await import('./commands/render.ts')).renderSubcommand,
  validate: async () => (await import('./commands/validate.ts')).validateSubcommand,
  schema: async () => (await import('./commands/schema.ts')).schemaSubcommand,
  completion: async () => (await import('./commands/completion.ts')).completionSubcommand,
};

/** The commands by name. A command's module is loaded when it runs, and must not import this one. */
export const SUBCOMMANDS: Readonly<Record<string, SubcommandEntry>> = Object.fromEntries(
  Object.entries(SUBCOMMAND_SUMMARIES).map(([name, summary]) => [
    name,
    { summary, load: LOADERS[name as Name] },
  ]),
);
