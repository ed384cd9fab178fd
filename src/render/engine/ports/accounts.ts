import { readFile } from 'node:fs/promises';

/** Looks up the numeric IDs of users and groups by name; undefined if there is no such name. */
export interface Accounts {
  user(name: string): Promise<number | undefined>;
  group(name: string): Promise<number | undefined>;
}

/** Reads the host's own files. Accounts from LDAP or another name service must be given by number. */
export const fileAccounts: Accounts = {
  user: (name) => lookUp('/etc/passwd', name),
  group: (name) => lookUp('/etc/group', name),
};

/** Both files have lines of the form `name:password:number:…` (passwd(5), group(5)). */
async function lookUp(path: string, name: string): Promise<number | undefined> {
  if (/^\d+$/.test(name)) return Number(name);
  for (const line of (await readFile(path, 'utf8')).split('\n')) {
    const [entry, , number] = line.split(':');
    if (entry === name && number !== undefined && /^\d+$/.test(number)) return Number(number);
  }
  return undefined;
}
