/** Converts the name of a field to snake case: `appliedRevision` becomes `applied_revision`. */
export function snakeName(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
