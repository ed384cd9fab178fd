/** For the daemon's renderer, which needs the sandbox only after a verification has failed. */
export const importVerify = () => import('./verify.js');
