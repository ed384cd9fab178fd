/** The names that may follow `@`. */
export const VARIABLES = 'root revision src dest item name nl tab index key first last partial-block'.split(
  ' ',
);
