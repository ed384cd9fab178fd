/** Loaders for the files that most runs don't need. The first four load koffi when they are imported. */

export const importCloseOnExec = () => import('./close-on-exec.js');
export const importSocketOwner = () => import('./socket-owner.js');
export const importTcpSockets = () => import('./tcp-sockets.js');
export const importUnixDatagram = () => import('./unix-datagram.js');
export const importHttp = () => import('./http.js');
export const importInitProcess = () => import('./init-process.js');
