/** Loaders for the files that most runs don't need. */

export const importSocketOwner = () => import('./socket-owner.js');
export const importTcpSockets = () => import('./tcp-sockets.js');
export const importInitProcess = () => import('./init-process.js');
