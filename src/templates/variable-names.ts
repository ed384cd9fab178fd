/** Whether a name is in capitals, as that of an environment variable usually is. */
export function looksLikeVariable(name: string): boolean {
  return /^[A-Z][A-Z\d_]*$/.test(name);
}
