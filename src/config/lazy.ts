/** Loaders for the files that not every run needs. */

export const importConfig = () => import('./config.ts');
export const importMemberConfig = () => import('./member-config.ts');
export const importSettings = () => import('./settings.ts');
