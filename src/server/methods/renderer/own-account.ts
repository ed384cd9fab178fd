import type { Caller } from '../../../store/auth/index.js';

/** Whether the caller runs on this host as root or as the daemon's account, and so can read whatever the daemon can. */
export async function isRootOrOwnAccount(caller: Caller): Promise<boolean> {
  const account = await caller.account?.();
  return account !== undefined && [0, process.geteuid?.()].includes(account);
}
