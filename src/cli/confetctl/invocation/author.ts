import { X509Certificate } from 'node:crypto';
import type { Invocation } from './command.ts';
import { withHostCertificate } from './globals.ts';

/** Names who runs the command, for a record in the store: the user, else the certificate, else the local account. */
export async function commandAuthor({ globals, deps }: Invocation): Promise<string> {
  if (globals.user !== '') return userName(globals);
  const name = await commonName(globals.cert, deps);
  return name === undefined ? `account ${await deps.account()}` : `certificate ${name}`;
}

/** The user that the store takes the command for; undefined without a password and a certificate. */
export async function storeUser({ globals, deps }: Invocation): Promise<string | undefined> {
  if (globals.user !== '') return userName(globals);
  return await commonName((await withHostCertificate(globals, globals.endpoints, deps)).cert, deps);
}

function userName({ user, password }: Invocation['globals']): string {
  return password === '' ? user.replace(/:.*/s, '') : user;
}

async function commonName(path: string, deps: Invocation['deps']): Promise<string | undefined> {
  if (path === '') return undefined;
  // Unlike the text of `subject`, this has no escapes. Of several names, the store takes the last.
  const { subject } = new X509Certificate(await deps.readFile(path)).toLegacyObject();
  return [subject?.CN].flat().at(-1);
}
