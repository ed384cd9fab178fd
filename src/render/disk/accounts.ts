import { findGroup, findUser } from '../../lib/linux/index.ts';

/** Looks up the numeric IDs of users and groups by name; undefined if there is no such name. */
export interface Accounts {
  user(name: string): Promise<number | undefined>;
  group(name: string): Promise<number | undefined>;
}

/** Asks the host's name service, so accounts from LDAP and the like work too. A number stands for itself. */
export const hostAccounts: Accounts = {
  user: async (name) => parseId(name) ?? (await findUser(name)),
  group: async (name) => parseId(name) ?? (await findGroup(name)),
};

function parseId(name: string): number | undefined {
  return /^\d+$/.test(name) ? Number(name) : undefined;
}
