/** For confetctl, most of whose commands don't touch a service. */
export const importLinuxHost = () => import('./linux/host.js');
