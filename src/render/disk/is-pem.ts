/** A larger file is a collection of authorities, and not the chain or the key of a server. */
const MAX_BYTES = 1024 * 1024;

/** Whether a file may have a certificate or a key. The test is cheap, since it parses nothing. */
export function isPem(content: Buffer | undefined): content is Buffer {
  return content !== undefined && content.length <= MAX_BYTES && content.includes('-----BEGIN ');
}
