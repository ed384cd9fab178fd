/** Guesses from an error message which files have made a batch fail. `retries.ts` tests the guess, so it may be wrong. */
import { errorLines, pathsIn } from '../../../services/index.ts';

const MAX_LINES = 5;
/** Each search reads the contents of the whole batch. */
const MAX_SEARCHES = 16;
/** nginx ends with this line about its main file, wherever the error is. */
const NGINX_SUMMARY = / test failed$/;

interface NewFile {
  readonly dest: string;
  readonly desired: { readonly content: Buffer | undefined };
}

/**
 * The destination that the first error names, or else the destinations that refer to a path in it, such as a missing
 * certificate. The result contains no text from the output, and so needs no redaction.
 */
export function findLikelyCauses(output: string, files: readonly NewFile[]): readonly string[] {
  if (files.length < 2) return [];
  const dests = new Set(files.map(({ dest }) => dest));
  const lines = errorLines(output).filter((line) => line.includes('/') && !NGINX_SUMMARY.test(line));
  let searches = 0;
  for (const line of lines.slice(0, MAX_LINES)) {
    const paths = pathsIn(line);
    const named = paths.find((path) => dests.has(path));
    if (named !== undefined) return [named];
    for (const suffix of paths.flatMap(suffixesOf)) {
      if (++searches > MAX_SEARCHES) break;
      const found = files.filter((file) => file.dest.endsWith(`/${suffix}`) || mentions(file, suffix));
      if (found.length > 0) return found.map(({ dest }) => dest);
    }
  }
  return [];
}

/** `a/b` and `b` for `/a/b`. A file may use a relative path, and a service may see the files in another directory. */
function suffixesOf(path: string): readonly string[] {
  const names = path.split('/').filter((name) => name !== '');
  return names.map((_name, index) => names.slice(index).join('/'));
}

/** Whether the first occurrence of a path is more than the end of a longer name, as `shop.pem` is of `www.shop.pem`. */
function mentions({ desired: { content } }: NewFile, path: string): boolean {
  if (content === undefined) return false;
  const index = content.indexOf(path);
  return index >= 0 && !/[\w.-]/.test(content.toString('latin1', index - 1, index));
}
