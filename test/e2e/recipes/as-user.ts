/** Returns a command prefix that switches to a service's user if the tests run as root. */
export function asUser(user: string): readonly [program: string, ...args: string[]] {
  return process.getuid?.() === 0
    ? ['setpriv', `--reuid=${user}`, `--regid=${user}`, '--clear-groups']
    : ['env'];
}
