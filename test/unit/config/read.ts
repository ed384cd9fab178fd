import { type Config, readConfig } from '../../../src/config/config.ts';

/** Reads the configuration of a command line that doesn't ask for help. */
export function read(argv: readonly string[], env: Record<string, string> = {}): Config {
  const config = readConfig(argv, env);
  if (config === undefined) throw new Error('help was not asked for');
  return config;
}
