import type { Login } from '../../../client/index.js';
import { EXIT, ExitError } from '../../exit-error.js';
import type { Ports } from '../ports.js';

/** The invocation of a command, as far as it concerns passwords. */
interface Asked {
  readonly ports: Pick<Ports, 'askSecret'>;
  readonly readLine: () => Promise<string>;
}

/** The credentials in --user and --password; asks for the password if neither contains it. */
export async function loginOf(
  flags: { readonly user: string; readonly password: string },
  asked: Asked,
): Promise<Login | undefined> {
  const { user, password } = flags;
  if (user === '') return undefined;
  if (password !== '') return { username: user, password };
  const given = splitUser(user);
  return { username: given.name, password: given.password ?? (await ask(asked, 'Password: ')) };
}

/** Splits `name:password`. A password may contain colons. */
export function splitUser(text: string): { readonly name: string; readonly password: string | undefined } {
  const colon = text.indexOf(':');
  if (colon === -1) return { name: text, password: undefined };
  return { name: text.slice(0, colon), password: text.slice(colon + 1) };
}

/** Asks for the new password of a user twice. */
export async function askNewPassword(asked: Asked, user: string): Promise<string> {
  const password = notEmpty(await ask(asked, `Password of ${user}: `));
  const again = await ask(asked, `Type password of ${user} again for confirmation: `);
  if (again !== password) throw new ExitError(EXIT.badArguments, 'given passwords are different');
  return password;
}

/** For new passwords: an empty one, which etcdctl accepts, usually comes from an unset variable or a failed command. */
export function notEmpty(password: string): string {
  if (password === '') throw new ExitError(EXIT.badArguments, 'empty password');
  return password;
}

/** Without a terminal, the answer is the next line of standard input. */
export function ask({ ports, readLine }: Asked, question: string): Promise<string> {
  return ports.askSecret?.(question) ?? readLine();
}
