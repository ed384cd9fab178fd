import type { FlagSet } from '../lib/flags/index.ts';

/** The headings of the daemon's flags, in the order of --help-all and the manual. */
export const HEADINGS = [
  'Rendering',
  'Backend',
  'Logging in to the backend',
  'Member and cluster',
  'Discovery',
  'History, storage and snapshots',
  'Serving clients',
  'TLS for clients',
  'TLS between members',
  'TLS for both',
  'Store proxy',
  'Logs and monitoring',
  "confd's spellings of render and validate",
] as const;

/** Puts flags under a heading. */
export function under<Flags extends FlagSet>(heading: (typeof HEADINGS)[number], flags: Flags): Flags {
  return Object.fromEntries(
    Object.entries(flags).map(([name, spec]) => [name, { ...spec, heading }]),
  ) as Flags;
}
