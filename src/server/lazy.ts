/** A daemon without a member loads the protocols only if it has a client port, or for the first client of its socket. */
export const importRenderApi = () => import('./render-api.ts');
export const importLocalApi = () => import('./local-api.ts');
