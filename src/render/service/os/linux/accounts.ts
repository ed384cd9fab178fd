import { findAccount, findGroup, findUser } from '../../../../lib/linux/index.js';
import type { OsAccounts } from '../operating-system.js';

/** Accounts as the host's name service knows them. */
export const linuxAccounts: OsAccounts = {
  ownUid: process.geteuid?.() ?? -1,

  async user(name) {
    const uid = /^\d+$/.test(name) ? Number(name) : await findUser(name);
    if (uid === undefined || process.platform !== 'linux') return undefined;
    const account = await findAccount(uid);
    return account && { ...account, uid };
  },

  group: async (name) => (/^\d+$/.test(name) ? Number(name) : findGroup(name)),
};
