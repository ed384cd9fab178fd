/** Maximum size of a variable in bytes. Linux allows 128 KiB including its name. */
const MAX_VARIABLE_BYTES = 64 * 1024;

/** Whether a text can be the value of an environment variable of a command. */
export function fitsVariable(text: string): boolean {
  return !text.includes('\0') && Buffer.byteLength(text) <= MAX_VARIABLE_BYTES;
}
