/*
 * confetd often shares its environment with an application, as the entry point of a container. Variables that are meant
 * for that application's Node.js must not weaken confetd's TLS, make it print secrets, or choose its code. So they are
 * kept under another name, which threads and helper processes inherit, and are restored for templates and for other
 * programs. build.ts deals with the variables that bundled packages read.
 */
import { isExecutable } from './package.ts';

const PREFIX = '_CONFETD_MASKED_';

/** The options of Node.js that change TLS, log its keys or contents, or relax the parser of HTTP. */
const UNSAFE_OPTION = /--(?:tls|trace[-_]tls|openssl|insecure)/;

/**
 * The variables to mask, and when Node.js or OpenSSL reads each. The executable's build overrides those that act only on
 * the npm package. Other names, such as NODE_ENV, stay, because a template's helper may read them in `process.env`.
 */
const VARIABLES: Readonly<Record<string, 'at startup' | 'at startup of the npm package' | 'on use'>> = {
  // Both print requests, and the environments of commands.
  NODE_DEBUG: 'at startup',
  NODE_DEBUG_NATIVE: 'at startup',
  NODE_ICU_DATA: 'at startup',
  NODE_OPTIONS: 'at startup',
  NODE_PENDING_DEPRECATION: 'at startup',
  NODE_PRESERVE_SYMLINKS: 'at startup',
  NODE_REDIRECT_WARNINGS: 'at startup',
  NODE_V8_COVERAGE: 'at startup',
  OPENSSL_CONF: 'at startup',
  NODE_COMPILE_CACHE: 'at startup of the npm package',
  NODE_USE_SYSTEM_CA: 'at startup of the npm package',
  // This variable changes only Node's global agents, which confetd doesn't use, so it isn't worth a restart.
  NODE_USE_ENV_PROXY: 'on use',
  NODE_TLS_REJECT_UNAUTHORIZED: 'on use',
  SSLKEYLOGFILE: 'on use',
};

/** Renames the variables in `env`. Returns those that have taken effect already, so that only a restart undoes them. */
export function maskVariables(env: NodeJS.ProcessEnv): readonly string[] {
  const names = Object.keys(VARIABLES).filter((name) =>
    // Other options are how the npm package is debugged, or given more memory.
    name === 'NODE_OPTIONS' ? UNSAFE_OPTION.test(env[name] ?? '') : Boolean(env[name]),
  );
  for (const name of names) {
    env[PREFIX + name] = env[name];
    delete env[name];
  }
  return names.filter((name) =>
    isExecutable() ? VARIABLES[name] === 'at startup' : VARIABLES[name] !== 'on use',
  );
}

/** Undoes {@link maskVariables} in `env`, and returns it. */
export function restoreVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  for (const name of maskedIn(env)) {
    env[name] = env[PREFIX + name];
    delete env[PREFIX + name];
  }
  return env;
}

let snapshot: Readonly<NodeJS.ProcessEnv> | undefined;

/** This process's environment as it was given, for templates and for other programs. */
export function givenEnvironment(): Readonly<NodeJS.ProcessEnv> {
  return snapshot ?? copyEnvironment();
}

/**
 * Makes {@link givenEnvironment} return the present variables from now on, without copying them each time. A program or
 * thread calls this when it starts, and again if it changes `process.env`. The library doesn't, because the environment
 * belongs to its caller.
 */
export function snapshotEnvironment(): void {
  snapshot = copyEnvironment();
}

/** Takes quadratic time, because each read of `process.env` searches all variables. Spreading would read each several times. */
function copyEnvironment(): NodeJS.ProcessEnv {
  const { env } = process;
  return restoreVariables(
    Object.fromEntries(Object.getOwnPropertyNames(env).map((name) => [name, env[name]])),
  );
}

/** What to add to {@link givenEnvironment} for a helper process, so that the variables are masked in it too. */
export function helperVariables(): Readonly<Record<string, string>> {
  return Object.fromEntries(
    maskedIn(process.env).flatMap((name) => [
      [name, ''],
      [PREFIX + name, process.env[PREFIX + name] ?? ''],
    ]),
  );
}

function maskedIn(env: NodeJS.ProcessEnv): readonly string[] {
  return Object.keys(VARIABLES).filter((name) => env[PREFIX + name] !== undefined);
}
