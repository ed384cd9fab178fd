import { type FlagSet, type FlagValues, flag } from '../../../lib/flags/index.ts';
import { badArguments } from '../invocation/command.ts';

export const HOST_FLAGS = {
  hosts: flag.string("wait only for the hosts whose names match, such as 'web-*,lb-?,!web-3'"),
  local: flag.boolean('wait only for the daemon that is asked, and for no other host'),
} satisfies FlagSet;

export type HostFlags = FlagValues<typeof HOST_FLAGS>;

export function validateHostFlags({ hosts, local }: HostFlags): void {
  if (local && hosts !== '') throw badArguments('--local and --hosts exclude each other');
}
