import { messageOf } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import { type Clock, sleep } from '../../lib/io/index.js';
import { BY_MEMBER, NO_CREDENTIALS, ROOT } from '../auth/index.js';
import type { MemberService } from './member-service.js';

const RETRY_MS = 5_000;
/** Until then the cluster should have a leader. */
const MAX_ATTEMPTS = 60;

type Member = Pick<MemberService, 'users' | 'authenticator' | 'linearizable'>;

/**
 * Gives the user root a new password and the role root, for operators who have lost the old one. Resolves when this is
 * done, or after {@link MAX_ATTEMPTS}.
 */
export async function setRootPassword(
  member: Member,
  password: string,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      if (!(await hasPassword(member, password)))
        await member.users.change({ $case: 'rootPassword', value: password }, BY_MEMBER);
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

/** Setting the same password again would end all tokens of root. Without authentication there are none. */
async function hasPassword(member: Member, password: string): Promise<boolean> {
  await member.linearizable();
  try {
    const login = { user: ROOT, password, address: '' };
    return (await member.authenticator.identify({ ...NO_CREDENTIALS, login })).user === ROOT;
  } catch {
    return false;
  }
}
