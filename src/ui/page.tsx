import { effect } from '@preact/signals';
import { render } from 'preact';
import { follow, reconnect } from './live.js';
import { route } from './route.js';
import { cluster, connection, heading, hosts, session } from './state.js';
import { Header, StatusLine } from './views/frame.js';
import { File } from './views/hosts/file.js';
import { Host } from './views/hosts/host.js';
import { Hosts } from './views/hosts/hosts.js';
import { Keys } from './views/keys/keys.js';
import { UndoDialog } from './views/keys/undo.js';
import { AccessDenied, SignIn } from './views/sign-in.js';

function Page() {
  return (
    <>
      <Header />
      <StatusLine />
      <main>
        <View />
      </main>
      <UndoDialog />
    </>
  );
}

function View() {
  const { value: current } = session;
  if (current === undefined) return connection.value.state === 'lost' ? null : <p class="soft">Loading …</p>;
  if (current.refusal !== undefined) return <AccessDenied refusal={current.refusal} />;
  if (current.isSecured && current.user === undefined) return <SignIn />;
  if (cluster.value === undefined) return <p class="soft">Loading …</p>;
  const { value: to } = route;
  if (to.view === 'keys') return <Keys />;
  return (
    <div class="view">
      {to.view === 'file' ? (
        <File key={to.host + to.dest} name={to.host} dest={to.dest} />
      ) : to.view === 'host' ? (
        <Host name={to.host} />
      ) : (
        <Hosts />
      )}
    </div>
  );
}

function show(): void {
  render(<Page />, document.body);
  effect(() => {
    document.title = hosts.value.length === 0 ? 'confetd' : `${heading.value} · confetd`;
  });
}

void follow();
// The watch may not notice that a laptop has slept.
addEventListener('online', reconnect);
// While the first responses are on their way, the browser paints the page's header. It paints nothing in a hidden tab.
if (document.hidden) show();
else requestAnimationFrame(() => setTimeout(show));
