/** Which files of a directory are the leftovers of editors, `sed -i`, `patch` and package managers. */

/** In a mounted Secret or ConfigMap of Kubernetes, the link to the directory with the current version of all files. */
export const VOLUME_LINK = '..data';

/** The extensions of files of keys. */
export const KEYS_EXTENSION = /\.(?:ya?ml|json)$/i;

/** A number or a date may follow, as in nano's `.save.1`. */
const SUFFIX =
  /\.(?:bak|backup|old|orig|rej|save|sw[op]|tmp|(?:dpkg|ucf|apk)-[a-z]+|rpm(?:new|orig|save)|pac(?:new|save))[\d._-]*$/i;

/**
 * Whether a file's name is that of one of its `neighbors`, the entries of its directory, with a backup's suffix. Other
 * suffixes don't count, because `example.com.au` may well lie beside `example.com`.
 */
export function isBackup(name: string, neighbors: ReadonlySet<string>): boolean {
  const original = name.replace(SUFFIX, '');
  return (
    name.endsWith('~') || (original !== name && (neighbors.has(original) || isBackup(original, neighbors)))
  );
}

/** Like {@link isBackup}, among files of keys, where anything after the extension makes a backup. */
export function isBackupOfKeys(name: string, neighbors: ReadonlySet<string>): boolean {
  return !KEYS_EXTENSION.test(name) && (/\.(?:ya?ml|json)/i.test(name) || isBackup(name, neighbors));
}
