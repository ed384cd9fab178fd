/** For confetctl, most of whose commands don't touch a service. */
export const importLinuxOs = () => import('./os/linux/operating-system.ts');
