/**
 * The readers of YAML and JSON for files of keys and for template functions. Both give the same tree (document.ts), in
 * linear time and memory, and have the same limits. What an unquoted value means is left to the caller.
 */

export {
  type Data,
  DocumentError,
  MAX_DOCUMENT_BYTES,
  TOO_LARGE,
  Unquoted,
} from './document.ts';
export { JsonError, readJson } from './json.ts';
export { readYaml } from './yaml.ts';
