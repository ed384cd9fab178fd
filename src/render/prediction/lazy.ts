/** Many daemons are never asked for a prediction. */
export const importResponses = () => import('./responses.ts');
export const importEdit = () => import('./edit.ts');
