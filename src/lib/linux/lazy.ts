/** Loaders for the files that most runs don't need. */

export const importSocketOwner = () => import('./socket-owner.ts');
export const importTcpSockets = () => import('./tcp-sockets.ts');
export const importInitProcess = () => import('./init-process.ts');
