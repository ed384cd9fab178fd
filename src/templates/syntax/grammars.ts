import type { FileSyntax, Syntax } from '../../lib/syntax/index.ts';
import { envFile } from './env-file.ts';
import { haproxy, haproxyList, haproxyMap } from './haproxy.ts';
import { json } from './json.ts';
import { nginx } from './nginx.ts';
import { type Grammar, type Place, uniform } from './place.ts';
import { properties } from './properties.ts';
import { shell } from './shell.ts';
import { toml } from './toml.ts';
import { xml } from './xml.ts';
import { yaml } from './yaml.ts';

/** What some reader takes for a line break, and NUL, at which others stop reading. */
const BREAKS = String.raw`\0\n\v\f\r\x85\u2028\u2029`;
const LINE: Place = {
  name: 'in a line',
  refuses: [new RegExp(`[${BREAKS}]`)],
  // The line breaks in these results are the encoder's own layout.
  encoders: { toJson: [], toYaml: [], toTOML: [] },
  takesStatements: true,
};

export const GRAMMARS: Readonly<Record<Syntax, Grammar>> = {
  nginx,
  haproxy,
  'haproxy-map': haproxyMap,
  'haproxy-list': haproxyList,
  json,
  yaml,
  toml,
  xml,
  shell,
  properties,
  lines: uniform(new RegExp(`^[^${BREAKS}]*$`), LINE),
  none: uniform(/^[^\0]*$/, { name: '', refuses: [] }),
};

/** Without knowing the reader, `escape` can only pass what needs no encoding. */
const UNKNOWN = uniform(GRAMMARS.lines.harmless, { ...LINE, cannotHold: [/[^\w.:/@+-]/u] });

export function grammarOf({ name, isEnvFile, isUnknown }: FileSyntax): Grammar {
  if (isUnknown) return UNKNOWN;
  return isEnvFile ? envFile : GRAMMARS[name];
}
