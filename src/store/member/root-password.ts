import { messageOf } from '../../lib/index.ts';
import { type Clock, type Log, sleep } from '../../lib/io/index.ts';
import { INTERNAL_PRINCIPAL, NO_CREDENTIALS, ROOT } from '../auth/index.ts';
import type { MemberService } from './member-service.ts';

const RETRY_MS = 5_000;
/** Five minutes in total, by when the cluster should have a leader. */
const MAX_ATTEMPTS = 60;

type RootPasswordTarget = Pick<MemberService, 'users' | 'authenticator' | 'linearizable'>;

/**
 * Gives the user root a new password and the role root, for operators who have lost the old one. Never rejects: it
 * gives up after {@link MAX_ATTEMPTS} attempts.
 */
export async function setRootPassword(
  member: RootPasswordTarget,
  password: string,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      if (!(await hasPassword(member, password)))
        await member.users.change({ $case: 'rootPassword', value: password }, INTERNAL_PRINCIPAL);
      log.warn(
        {},
        'the user root has the password in --root-password-file now; remove the flag and the file',
      );
      return;
    } catch (error) {
      log.warn({}, `could not set the password of root: ${messageOf(error)}`);
    }
    if (attempt === MAX_ATTEMPTS) return;
    await sleep(clock, RETRY_MS);
  }
}

/**
 * Whether root already has this password. Setting it again would invalidate all of root's tokens. While authentication
 * is disabled there are none, and this returns false.
 */
async function hasPassword(member: RootPasswordTarget, password: string): Promise<boolean> {
  await member.linearizable();
  try {
    const login = { user: ROOT, password, address: '' };
    return (await member.authenticator.identify({ ...NO_CREDENTIALS, login })).user === ROOT;
  } catch {
    return false;
  }
}
