import { TEMPLATES_DIRECTORY } from '../../../lib/index.ts';
import { printableLine } from '../../../lib/text/index.ts';

/** What to do about a host whose digest isn't that of `--confdir`. `named` is the wait's own `--template-set`. */
export function otherConfigurationAdvice(
  files: readonly { readonly subtrees: readonly string[] }[],
  named: string | undefined,
): string {
  const set = files
    .flatMap(({ subtrees }) => subtrees)
    .find((subtree) => subtree.startsWith(TEMPLATES_DIRECTORY))
    ?.slice(TEMPLATES_DIRECTORY.length);
  return set === undefined || set === named
    ? 'files that no resource uses count too'
    : `it uses stored templates, so add --template-set ${printableLine(set)}`;
}
