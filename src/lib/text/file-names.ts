/** What an operator may call a file: the absolute path of its destination, and the name of its resource. */
export interface NamedFile {
  readonly dest: string;
  /** Such as `nginx`, `nginx#2` for the second template of nginx.toml, or `sites[/sites/a]` for an item of for_each. */
  readonly name: string;
}

/**
 * Returns the files that an argument of a command names. `path` is the argument as an absolute path, which takes
 * precedence. Otherwise the argument is the name of a resource or of its file in conf.d, and selects all of its files.
 */
export function filesNamed<File extends NamedFile>(
  files: readonly File[],
  argument: string,
  path: string,
): readonly File[] {
  const atPath = files.filter(({ dest }) => dest === path);
  if (atPath.length > 0) return atPath;
  return files.filter(({ name }) => {
    const resource = name.replace(/\[\/.*\]$/s, '');
    const confFile = resource.replace(/#\d+$/, '');
    return [name, resource, confFile, `${confFile}.toml`].includes(argument);
  });
}
