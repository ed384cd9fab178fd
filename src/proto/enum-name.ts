/** The name of a value of a generated enum; undefined for a number that the enum lacks, as a newer peer may send. */
export function enumName<Name extends string>(
  values: Readonly<Record<Name, number>>,
  value: number,
): Name | undefined {
  for (const name in values) if (values[name] === value) return name;
  return undefined;
}
