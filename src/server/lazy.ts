/** A daemon without a member loads the protocols only if it is to listen for clients. */
export const importRenderApi = () => import('./render-api.js');
