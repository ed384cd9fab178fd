import { checked, libc, loadLibc, prctl } from './libc.ts';

// prctl(2) and capset(2)
const PR_SET_KEEPCAPS = 8;
const PR_CAP_AMBIENT = 47;
const PR_CAP_AMBIENT_RAISE = 2;
const CAPABILITY_VERSION_3 = 0x2008_0522;

/** The capabilities that a check can have, with their numbers in linux/capability.h. */
const CAPABILITIES = new Map([
  ['dac_override', 1],
  ['dac_read_search', 2],
  ['net_bind_service', 10],
]);

/**
 * Gives up root for good. A program that this thread then executes has exactly these `capabilities`, such as
 * `net_bind_service`, which only Linux has. Throws if any step fails.
 */
export function switchAccount(
  uid: number,
  gid: number,
  groups: readonly number[],
  capabilities: readonly string[],
): void {
  if (!process.setgroups || !process.setgid || !process.setuid)
    throw new Error('this system has no accounts');
  // The other account may not be able to read the addon, which `exec` needs too.
  loadLibc();
  const check = (result: number) => checked(result, "can't keep the capabilities");
  const kept = capabilities.map((name) => {
    const number = CAPABILITIES.get(name);
    if (number === undefined) throw new Error(`unknown capability ${name}`);
    return number;
  });

  if (kept.length > 0) check(prctl(PR_SET_KEEPCAPS, 1));
  process.setgroups(groups);
  process.setgid(gid);
  process.setuid(uid);
  if (kept.length === 0) return;
  // The effective, the permitted and the inheritable set, and then their upper halves.
  const mask = kept.reduce((bits, number) => bits | (1 << number), 0);
  const sets = Uint32Array.of(mask, mask, mask, 0, 0, 0);
  check(libc.capset(Uint32Array.of(CAPABILITY_VERSION_3, 0), sets));
  for (const number of kept) check(prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, number));
}
