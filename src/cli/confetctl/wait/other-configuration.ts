import { TEMPLATES_DIRECTORY } from '../../../lib/index.ts';
import { printableLine } from '../../../lib/text/index.ts';
import { abbreviateList } from '../../progress.ts';

/** The directory of `--confdir`. */
export interface Checkout {
  readonly confdir: string;
  readonly templateSet: string;
  /** The lines that `config_files` in render.proto describes. */
  readonly configFiles: readonly string[];
}

interface HostConfiguration {
  readonly files: readonly { readonly subtrees: readonly string[] }[];
  readonly configFiles?: string | undefined;
}

/** Says how the configuration of a host differs from the checkout, whose digest it doesn't have. */
export function describeOtherConfiguration(
  host: HostConfiguration | undefined,
  checkout: Checkout | undefined,
): string {
  const set = host?.files
    .flatMap(({ subtrees }) => subtrees)
    .find((subtree) => subtree.startsWith(TEMPLATES_DIRECTORY))
    ?.slice(TEMPLATES_DIRECTORY.length);
  if (set !== undefined && set !== checkout?.templateSet)
    return `it uses stored templates, so add --template-set ${printableLine(set)}`;
  const names =
    host?.configFiles && checkout ? differingFiles(host.configFiles.split('\n'), checkout.configFiles) : [];
  return names.length === 0
    ? 'compare the two directories; files that no resource uses count too'
    : printableLine(abbreviateList(names));
}

function differingFiles(ofHost: readonly string[], wanted: readonly string[]): readonly string[] {
  const pathsOnlyIn = (lines: readonly string[], others: readonly string[]) =>
    new Set([...new Set(lines).difference(new Set(others))].map((line) => line.slice(line.indexOf(' ') + 1)));
  const [extra, missing] = [pathsOnlyIn(ofHost, wanted), pathsOnlyIn(wanted, ofHost)];
  return [...missing.union(extra)].map(
    (path) => `${path} ${missing.has(path) ? (extra.has(path) ? 'differs' : 'is missing') : 'is extra'}`,
  );
}
