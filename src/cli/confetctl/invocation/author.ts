import { X509Certificate } from 'node:crypto';
import type { Invocation } from './command.js';

/** Names who runs the command, for a record in the store: the user, else the certificate, else the local account. */
export async function commandAuthor({ globals, deps }: Invocation): Promise<string> {
  const { user, password, cert } = globals;
  if (user !== '') return password === '' ? user.replace(/:.*/s, '') : user;
  const subject = cert === '' ? '' : new X509Certificate(await deps.readFile(cert)).subject;
  const commonName = /^CN=(.+)$/m.exec(subject)?.[1];
  if (commonName !== undefined) return `certificate ${commonName}`;
  return `account ${await deps.account()}`;
}
