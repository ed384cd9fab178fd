/** Loaders for the files that most runs don't need. */

export const importHttp = () => import('./http.js');
export const importReloadableTls = () => import('./reloadable-tls.js');
