/** Loaders for the files that most runs don't need. */

export const importHttp = () => import('./http.ts');
export const importReloadableTls = () => import('./reloadable-tls.ts');
