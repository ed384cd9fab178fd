import type { UserCredentials } from '../../../client/index.ts';
import { EXIT, ExitError } from '../../exit-error.ts';
import type { CliDeps } from './deps.ts';

/** The inputs from which a password can be read. */
interface PasswordInput {
  readonly deps: Pick<CliDeps, 'promptSecret'>;
  readonly readLine: () => Promise<string>;
}

/** Returns the credentials from --user and --password; prompts for the password if neither contains it. */
export async function resolveCredentials(
  { user, password }: { readonly user: string; readonly password: string },
  input: PasswordInput,
): Promise<UserCredentials> {
  if (password !== '') return { username: user, password };
  const parsed = splitUser(user);
  return { username: parsed.name, password: parsed.password ?? (await promptPassword(input, 'Password: ')) };
}

/** Splits `name:password`. A password may contain colons. */
export function splitUser(text: string): { readonly name: string; readonly password: string | undefined } {
  const colon = text.indexOf(':');
  if (colon === -1) return { name: text, password: undefined };
  return { name: text.slice(0, colon), password: text.slice(colon + 1) };
}

/** Prompts twice for the new password of a user. */
export async function promptNewPassword(input: PasswordInput, user: string): Promise<string> {
  const password = requireNonEmpty(await promptPassword(input, `Password of ${user}: `));
  const confirmation = await promptPassword(input, `Type password of ${user} again for confirmation: `);
  if (confirmation !== password) throw new ExitError(EXIT.badArguments, 'given passwords are different');
  return password;
}

/** Rejects an empty new password, although etcdctl accepts it: it usually comes from an unset variable or a failed command. */
export function requireNonEmpty(password: string): string {
  if (password === '') throw new ExitError(EXIT.badArguments, 'empty password');
  return password;
}

/** Prompts for a password. Without a terminal, reads the next line of standard input instead. */
export function promptPassword({ deps, readLine }: PasswordInput, prompt: string): Promise<string> {
  return deps.promptSecret?.(prompt) ?? readLine();
}
