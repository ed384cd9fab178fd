import { basename, dirname, resolve } from 'node:path';

/** Replaces `$NAME` and `${NAME}` as systemd does in `ExecStart=`. */
export function expandCommandLine(commandLine: string, variables: Readonly<Record<string, string>>): string {
  return commandLine.replace(
    /\$\$|\$\{(\w+)\}|(?<!\S)\$(\w+)(?!\S)/g,
    (_all, braced?: string, word?: string) => {
      if (braced !== undefined) return variables[braced] ?? '';
      // The value is split into words, and its quotes are removed.
      return word === undefined ? '$' : (variables[word] ?? '').replace(/(["'])(.*?)\1/g, '$2');
    },
  );
}

/**
 * Selects the options in a recipe's `check_args` from a service's command line, each with its value. Neither systemctl
 * nor the title of a process shows where a word ends, so a value extends to the next option. An option without a value is
 * dropped, because its value may have been empty, unless it has several letters after one dash, as HAProxy's `-dW` does.
 *
 * An entry such as `-f /etc/haproxy/haproxy.cfg` selects the other values of the option, if that file is among them.
 * If it isn't, the command line is that of another instance.
 */
export function selectArguments(
  wanted: readonly string[],
  commandLine: string,
  directory: string,
): readonly string[] {
  const given = commandLine.split(/\s+(?=-)/).slice(1);
  return wanted.flatMap((entry) => {
    const [, option = '', mainFile] = /^(\S+)(?: (.+))?$/.exec(entry) ?? [];
    if (/^-\w{2,}$/.test(entry) && given.some((text) => text.trim() === entry)) return [entry];
    const values = given
      .filter((text) => text.startsWith(option))
      .map((text) => text.slice(option.length).replace(/^=/, '').trim())
      .filter((value) => value !== '');
    if (mainFile === undefined) return values.flatMap((value) => [option, value]);
    // The name is enough, because the directory may be reached through a link.
    const others = values.filter(
      (value) => basename(value) !== basename(mainFile) && resolve(directory, value) !== dirname(mainFile),
    );
    return others.length === values.length ? [] : others.flatMap((value) => [option, value]);
  });
}
