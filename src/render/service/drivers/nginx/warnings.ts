import { basename } from 'node:path';
import type { ServiceWarning } from '../../types.js';

/** `nginx: [warn] `, or as in its log, `2026/12/17 07:23:51 [warn] 4206#4206: `. */
const WARNING = /^(?:(?:nginx|angie): \[warn\]|[\d/]+ [\d:]+ \[warn\] (\d+)#\d+:) (.*)$/gm;
const POSITION = / in (\S+):\d+$/;
/** This one is about the account that has run the check, not about the files. */
const NOT_ROOT = 'the "user" directive makes sense only';

/** See `Driver.readWarnings`. In the log, workers also warn about requests, so only the lines of the master count. */
export function readNginxWarnings(output: string, masterPid?: number): readonly ServiceWarning[] {
  return [...output.matchAll(WARNING)].flatMap(([, pid, text = '']) => {
    if (text.startsWith(NOT_ROOT) || (masterPid !== undefined && Number(pid) !== masterPid)) return [];
    const position = POSITION.exec(text);
    const path = position?.[1];
    const fingerprint = path === undefined ? text : `${text.slice(0, position?.index)} ${basename(path)}`;
    return { text, path, fingerprint };
  });
}
