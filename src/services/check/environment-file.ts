import { isVariableName } from '../../lib/subprocess/index.ts';

/** A comment, or `NAME=` followed by quoted parts and then by text in which quotes mean nothing. */
const LINE =
  /[#;].*|([^\s=][^=\n]*)=((?:[ \t]*(?:'[^']*'|"(?:\\[\s\S]|[^"\\])*"))*)((?:\\[\s\S]|[^\\\n])*)|\S.*/g;
const QUOTED = /'([^']*)'|"((?:\\[\s\S]|[^"\\])*)"/g;

/** Parses a file as `EnvironmentFile=` does (systemd.exec(5)). Unlike a shell, it expands nothing and knows no `export`. */
export function parseEnvironmentFile(text: string): Record<string, string> {
  const variables = new Map<string, string>();
  for (const [, name = '', quoted = '', rest = ''] of text.replaceAll('\r\n', '\n').matchAll(LINE)) {
    const parts = [...quoted.matchAll(QUOTED)].map(
      ([, single, double = '']) => single ?? double.replace(/\\(?:\n|(["\\`$]))/g, '$1'),
    );
    const value = parts.join('') + rest.trim().replace(/\\(?:\n|(.))/g, '$1');
    if (isVariableName(name.trim()) && !value.includes('\0')) variables.set(name.trim(), value);
  }
  return Object.fromEntries(variables);
}

/** Parses words of the form `NAME=VALUE`, and skips all others. */
export function parseAssignments(words: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    words.flatMap((word) => {
      const [, name = '', value = ''] = /^([^=]*)=(.*)$/s.exec(word) ?? [];
      return isVariableName(name) ? [[name, value]] : [];
    }),
  );
}
