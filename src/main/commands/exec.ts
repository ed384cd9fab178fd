import { flushCompileCache } from 'node:module';
import { uninheritedNames } from '../../lib/credentials/index.ts';
import { messageOf, restoreVariables, systemCode } from '../../lib/index.ts';
import { exec } from '../../lib/linux/index.ts';
import { writeStderr } from '../../lib/log/index.ts';
import { crlfScript } from '../../lib/subprocess/index.ts';

/**
 * Makes this process become the command instead of exiting: by then, all output is written and all files are closed.
 * After a failure, it only says that the command wasn't started.
 * If the command can't be run, the exit code is a shell's: 127 if it isn't found, otherwise 126.
 */
export function execAtExit(command: readonly string[], renderExitCode: number): void {
  process.once('exit', (exitCode) => {
    if (renderExitCode !== 0 || exitCode !== 0) {
      writeStderr(`confetd: ${command[0]} was not started, because of the errors above\n`);
      return;
    }
    // Otherwise, an exception in this listener would end confetd with 0, as if the command had succeeded.
    process.exitCode = 126;
    // Node.js would write the cache only after this listener.
    flushCompileCache();
    restoreVariables(process.env);
    for (const name of uninheritedNames()) delete process.env[name];
    const error = exec(command);
    const isMissing = systemCode(error) === 'ENOENT';
    const reason = isMissing
      ? (crlfScript(command)?.error ??
        'not found: check its name, PATH, and the interpreter in its first line')
      : systemCode(error) === 'EACCES'
        ? 'not executable: check its permissions'
        : messageOf(error);
    writeStderr(`confetd: ${command[0]}: ${reason}\n`);
    if (isMissing) process.exitCode = 127;
  });
}
