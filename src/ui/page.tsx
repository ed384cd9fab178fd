import { effect } from '@preact/signals';
import { render } from 'preact';
import { route } from './route.ts';
import { isSigningOut } from './sign-out.ts';
import { cluster, connection, heading, hosts, needsSignIn, session } from './state.ts';
import { ClusterPage } from './views/cluster/cluster.tsx';
import { ErrorBoundary } from './views/error-boundary.tsx';
import { Header, StatusLine } from './views/header.tsx';
import { Answers } from './views/hosts/answers.tsx';
import { FilePage } from './views/hosts/file.tsx';
import { HostPage } from './views/hosts/host.tsx';
import { OverviewPage } from './views/hosts/overview.tsx';
import { KeysPage } from './views/keys/keys.tsx';
import { MessageWarning } from './views/keys/message.tsx';
import { PendingTransaction } from './views/keys/transaction.tsx';
import { UndoDialog } from './views/keys/undo.tsx';
import { AccessDenied, SignedOut, SignIn } from './views/sign-in.tsx';

function Page() {
  if (isSigningOut.value) return <SignedOut />;
  // After an expired session, anybody may sit at the screen.
  const showsData = !needsSignIn.value;
  return (
    <>
      <Header />
      <ErrorBoundary name="The status of the cluster">
        <StatusLine />
      </ErrorBoundary>
      <main>
        {showsData && <MessageWarning />}
        {showsData && <PendingTransaction />}
        <ErrorBoundary key={route.value.view} name="This view">
          <View />
        </ErrorBoundary>
        {showsData && <Answers />}
      </main>
      <ErrorBoundary name="The dialog">{showsData && <UndoDialog />}</ErrorBoundary>
    </>
  );
}

function View() {
  const { value: currentSession } = session;
  if (currentSession === undefined)
    return connection.value.state === 'lost' ? null : <p class="muted">Loading …</p>;
  if (currentSession.deniedError !== undefined) return <AccessDenied error={currentSession.deniedError} />;
  if (needsSignIn.value) return <SignIn />;
  if (cluster.value === undefined) return <p class="muted">Loading …</p>;
  const { value: currentRoute } = route;
  if (currentRoute.view === 'keys') return <KeysPage />;
  if (currentRoute.view === 'cluster') return <ClusterPage />;
  return (
    <div class="view">
      {currentRoute.view === 'file' ? (
        <FilePage
          key={currentRoute.host + currentRoute.dest}
          name={currentRoute.host}
          dest={currentRoute.dest}
        />
      ) : currentRoute.view === 'host' ? (
        <HostPage name={currentRoute.host} />
      ) : (
        <OverviewPage />
      )}
    </div>
  );
}

/** Renders the page into the document, and keeps its title up to date. */
export function mountPage(): void {
  render(<Page />, document.body);
  effect(() => {
    document.title =
      isSigningOut.value || hosts.value.length === 0 ? 'confetd' : `${heading.value} · confetd`;
  });
}
