import { basename } from 'node:path';
import type { ServiceWarning } from '../../types.ts';

/** `[WARNING]  (71) : config : `. Lines that continue a warning only give general advice. */
const WARNING = /^\[WARNING\][ \d/]*\(\d+\) : (config : )?(.*)$/gm;
/** `[FILE:12]`, or in a sentence, `/PATH:12`. */
const POSITION = /(?<=\[)([^\s[\]]+):\d+(?=\])|(?<=\s)(\/[^\s:]+):\d+/g;
const WHILE_LOADING = /^(?:parsing \[|\[\S+\.main\(\)\] )/;
/** What HAProxy says while it restores its servers from a state file. confetd creates a missing one before the reload. */
const ABOUT_SAVED_STATE =
  /^(?:Backup )?Server \S+\/\S+ (?:is|was|remains|enters|leaves) |server state file .*: No such file|ID mismatch: from server state file/;

/** See `Driver.readWarnings`. At a reload, HAProxy also warns about servers that are down and workers that exit. */
export function readHaproxyWarnings(output: string, masterPid?: number): readonly ServiceWarning[] {
  const matches = [...output.matchAll(WARNING)];
  // The log has a warning twice if the unit's ExecReload= checks the files first, so only distinct lines count there.
  const counted =
    masterPid === undefined ? matches : [...new Map(matches.map((match) => [match[2], match])).values()];
  return counted.flatMap(([, config, text = '']) => {
    if (masterPid !== undefined && config === undefined && !WHILE_LOADING.test(text)) return [];
    if (ABOUT_SAVED_STATE.test(text)) return [];
    const [first] = text.matchAll(POSITION);
    const fingerprint = text.replace(POSITION, (_all, bracketed?: string, plain?: string) =>
      basename(bracketed ?? plain ?? ''),
    );
    return { text, path: first?.[1] ?? first?.[2], fingerprint };
  });
}
