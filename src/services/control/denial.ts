/** What systemctl and sudo print if they refuse to act for this user, and what the operator can do about it. */
const DENIALS = [
  [
    /^Failed to \S+ \S+: (?:Access denied|Interactive authentication required)/m,
    "systemd doesn't let confetd's user manage the unit: add a polkit rule, or use sudo in a reload_cmd",
  ],
  [
    /^sudo: The "no new privileges" flag is set/m,
    "sudo doesn't work in confetd's unit: remove NoNewPrivileges= there, and the settings that imply it, such as LockPersonality=",
  ],
  [
    /^sudo: a password is required/m,
    "sudo doesn't let confetd's user run this command: allow it with NOPASSWD in /etc/sudoers.d",
  ],
] as const;

/** Advice for a command that has failed for lack of privileges, and so has not reached the service. */
export function describeDenial(output: string): string | undefined {
  return DENIALS.find(([pattern]) => pattern.test(output))?.[1];
}
