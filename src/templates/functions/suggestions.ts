import { didYouMean } from '../../lib/text/index.ts';

/** Functions of consul-template, Sprig and Helm that have another name here. */
const EQUIVALENTS: ReadonlyMap<string, string> = new Map([
  ['key', 'getv'],
  ['keyExists', 'exists'],
  ['trimSpace', 'trim'],
  ['toTitle', 'title'],
  ['replaceAll', 'replace'],
  ['fromYaml', 'parseYAML'],
]);

/** Returns ` (did you mean x?)` for an unknown function, or '' if none of the `known` names is likely to be meant. */
export function suggestFunction(name: string, known: Iterable<string>): string {
  // consul-template offers Sprig's functions with this prefix.
  const bareName = name.replace(/^sprig_/, '');
  return didYouMean(EQUIVALENTS.get(bareName) ?? bareName, known);
}
