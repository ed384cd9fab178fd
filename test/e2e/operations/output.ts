// Compares a page with the output of a cluster, in which more varies from run to run than on a single host.
import { expectShown } from '../../support/shown-output.ts';

const sorted = (list: string, separator: string): string => list.split(separator).sort().join(separator);

/** Replaces dates, ages and the numbers that vary, and sorts the lists of hosts. */
function normalize(text: string): string {
  return text
    .replace(/\d{4}-\d\d-\d\d(?![T ]\d)/g, 'DATE')
    .replace(/(memberID:|"pid":|Index":|wanted |the keys are at |version of confetd: )\d[\w.-]*/g, '$1N')
    .replace(/\d[\dhms ]* ago/g, 'AGO')
    .replace(/^\+[-+]+$/gm, '+')
    .replace(/(?<=\|) +[\da-f.]+( k?B)? +(?=\|)/g, ' N ')
    .replace(/(?<=^ETCD_INITIAL_CLUSTER="|--initial-cluster )[^"\s]+/gm, (members) => sorted(members, ','))
    .replace(/(^\S+ +(is healthy|up to date|accepted:).*\n)+/gm, (lines) => `${sorted(lines, '\n')}\n`);
}

/** Like {@link expectShown}, for the output of a cluster. */
export function expectShownOfCluster(output: string, shown: string): void {
  expectShown(normalize(output), normalize(shown));
}
