/** Only a member that is configured for JWT loads the library for it. */
export const importJwtTokens = () => import('./jwt-tokens.ts');
