import type { ComponentChildren } from 'preact';
import { useErrorBoundary } from 'preact/hooks';

interface ErrorBoundaryProps {
  /** What the children show, such as "This problem". */
  readonly name: string;
  readonly children: ComponentChildren;
}

/** Replaces its children with a notice if they throw, so that one odd record can't blank the rest of the page. */
export function ErrorBoundary({ name, children }: ErrorBoundaryProps) {
  const [error, reset]: [unknown, () => void] = useErrorBoundary((thrown) => console.error(thrown));
  if (error === undefined) return <>{children}</>;
  return (
    <p class="alert" role="alert">
      {name} can't be shown{error instanceof Error && `: ${error.message}`}.{' '}
      <button type="button" class="text" onClick={reset}>
        Try again
      </button>
    </p>
  );
}
