import type { UserService } from '../../../src/store/member/services/users.ts';

const notFaked = () => Promise.reject(new Error('not faked'));

/** For tests of the Auth service to replace. */
export class FakeUsers implements UserService {
  status: UserService['status'] = notFaked;
  authenticate: UserService['authenticate'] = notFaked;
  signOut: UserService['signOut'] = notFaked;
  change: UserService['change'] = notFaked;
  user: UserService['user'] = notFaked;
  users: UserService['users'] = notFaked;
  role: UserService['role'] = notFaked;
  roles: UserService['roles'] = notFaked;
}
