/** Loaders for the files that not every run needs. */

export const importConfig = () => import('./config.js');
export const importMemberConfig = () => import('./member-config.js');
export const importSettings = () => import('./settings.js');
