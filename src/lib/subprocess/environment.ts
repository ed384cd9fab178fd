import { userInfo } from 'node:os';
import { attempt } from '../attempt.ts';
import { uninheritedNames, withoutCredentials } from '../credentials/protection.ts';
import { givenEnvironment } from '../masked-variables.ts';

/** Where daemons are installed. On Debian, the PATH of an ordinary user and that of cron lack these directories. */
const DAEMON_DIRECTORIES = ['/usr/local/sbin', '/usr/sbin', '/sbin'];
const DEFAULT_PATH = '/usr/local/bin:/usr/bin:/bin';

/**
 * The PATH of every command, and the one in which confetd itself searches for the program of a service: the inherited
 * PATH, followed by the directories of daemons that it lacks.
 */
export function searchPath(inherited: string | undefined): string {
  const directories = (inherited || DEFAULT_PATH).split(':');
  return [...directories, ...DAEMON_DIRECTORIES.filter((directory) => !directories.includes(directory))].join(
    ':',
  );
}

/**
 * The environment that other programs inherit, which lacks this process's credentials. It has a HOME even if this process
 * has none, as in a systemd unit without `User=`: git would ignore the account's settings, and `$HOME/file` would be `/file`.
 */
export function inheritedEnvironment(): Readonly<NodeJS.ProcessEnv> {
  const env = withoutCredentials(givenEnvironment());
  if (env.HOME) return env;
  // A container may run with a user ID that has no account.
  home ??= attempt(() => userInfo().homedir) ?? '/';
  return { ...env, HOME: home };
}

/** The variables that other programs don't inherit. Only a command that supplies keys gets them. */
export function uninheritedVariables(): Readonly<Record<string, string>> {
  const variables = Object.entries(givenEnvironment()).filter(([name]) => uninheritedNames().includes(name));
  return Object.fromEntries(variables.map(([name, value = '']) => [name, value]));
}

/** Cached, because the lookup blocks the thread, and may ask a name service. */
let home: string | undefined;

/** The {@link inheritedEnvironment} with `added`, and with the {@link searchPath}. */
export function commandEnvironment(added: Readonly<NodeJS.ProcessEnv> = {}): NodeJS.ProcessEnv {
  const env = { ...inheritedEnvironment(), ...added };
  env.PATH = searchPath(env.PATH);
  return env;
}

/** Maximum size of a variable in bytes. Linux allows 128 KiB including its name. */
const MAX_VARIABLE_BYTES = 64 * 1024;

/** Whether a text can be the value of an environment variable of a command. */
export function fitsEnvironmentVariable(text: string): boolean {
  return !text.includes('\0') && Buffer.byteLength(text) <= MAX_VARIABLE_BYTES;
}
