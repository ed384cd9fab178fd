import { isExecutable, maskVariables, messageOf } from '../lib/index.ts';
import { exec } from '../lib/linux/index.ts';
import { writeStderr } from '../lib/log/index.ts';

/**
 * Frees this process from the variables that are meant for another Node.js program. If Node.js has applied one already,
 * the process replaces itself with a new start of the same command line, or exits with 1 if it can't.
 */
export function dropForeignVariables(): void {
  const applied = maskVariables(process.env);
  if (applied.length === 0) return;
  const { argv, argv0, execArgv, execPath } = process;
  // The executable has its options and its script built in, and its name selects the program.
  const args = isExecutable() ? argv.slice(2) : [...execArgv, ...argv.slice(1)];
  // Node.js has marked the inherited descriptors to be closed, also that of `--cacert <(…)`.
  const named = args.flatMap((word) => /\/(?:dev|proc\/self)\/fd\/(\d+)$/.exec(word)?.[1] ?? []);
  const error = exec([execPath, ...args], { argv0, keptDescriptors: named.map(Number) });
  writeStderr(`confetd can't restart without ${applied.join(' and ')}: ${messageOf(error)}; unset it\n`);
  process.exit(1);
}
