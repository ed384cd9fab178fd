/**
 * The passwords and tokens with which this process logs in. Its children don't inherit the variables that hold them,
 * and its messages don't show them. Threads that start after `protectCredentials` has been called know them too.
 */

export { type Credential, maskCredentials, protectCredentials, uninheritedNames } from './protection.ts';
