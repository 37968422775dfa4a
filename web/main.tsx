/**
 * The dashboard's entry point. It hydrates a server-rendered page from the embedded responses, or else loads the
 * session, kinds and permissions and then renders the page.
 */
import { effect, signal } from '@preact/signals';
import { hydrate, render } from 'preact';
import { isNobody } from './api/call.ts';
import { keepSignedIn, signInWith, takeAnswer } from './api/issuer.ts';
import { findKinds } from './api/kinds.ts';
import { findNamespaces, namespaces, seesAll } from './api/namespaces.ts';
import { persist } from './api/persist.ts';
import { findRights, forgetRights } from './api/rights.ts';
import { type Answers, keepSentAlong } from './api/sent-along.ts';
import { findSession, hasCode, signIn, takeCode } from './api/session.ts';
import { guardDrafts } from './drafts/drafts.ts';
import { learn } from './first-view/questions.ts';
import { SignIn } from './pages/sign-in.tsx';
import { Shell } from './parts/shell.tsx';
import { followLinks, go, route } from './route.ts';

/** Why the dashboard has not started, such as a failed request or a rejected sign-in. Empty if there is no error. */
const problem = signal('');
const isReady = signal(false);
const isTrying = signal(false);

async function begin(): Promise<void> {
  isTrying.value = true;
  const code = takeCode();
  const answer = takeAnswer();
  const enter = code ? () => signIn({ code }) : answer && (() => signInWith(answer));
  const refusal = enter ? await untilAnswered(enter).then(() => '', messageOf) : '';
  // Clear the previous permissions, and then load the kinds and permissions in parallel with the session.
  forgetRights();
  const places = new Set(['', route.value.namespace]);
  const isKnown = Promise.all([untilAnswered(findKinds), ...[...places].map(findRights)]);
  // Avoid an unhandled rejection: the session request below reports whether the user is signed in.
  isKnown.catch(() => undefined);
  try {
    await untilAnswered(findSession);
    await isKnown;
    const areListed = persist(findNamespaces);
    showOwnNamespace();
    isReady.value = true;
    await areListed;
  } catch (error) {
    problem.value = isNobody.value ? refusal : messageOf(error);
  } finally {
    isTrying.value = false;
  }
}

const messageOf = (error: unknown) => (error as Error).message;

async function untilAnswered(ask: () => Promise<void>): Promise<void> {
  await persist(ask, (error) => {
    problem.value = `${messageOf(error)}. Retrying…`;
  });
  problem.value = '';
}

/**
 * If the URL names no namespace or object, sends a user who cannot list namespaces to the first one in which that user
 * has a RoleBinding.
 */
function showOwnNamespace(): void {
  const current = route.value;
  const [first] = namespaces.value;
  if (!seesAll.value && first && current.page !== 'object' && !current.namespace)
    go({ ...current, namespace: first }, true);
}

function App() {
  if (isNobody.value) return <SignIn onSignedIn={begin} reason={problem.value} />;
  if (problem.value) {
    return (
      <main class="alone">
        <h1>Cannot load the dashboard</h1>
        <p role="status">{problem.value}</p>
        {!isTrying.value && (
          <button type="button" onClick={begin}>
            Retry
          </button>
        )}
      </main>
    );
  }
  return isReady.value ? <Shell /> : <main class="alone" aria-busy="true" />;
}

followLinks();
keepSignedIn();
guardDrafts();
// Load the permissions for a namespace when the user first opens it.
effect(() => {
  const { namespace } = route.value;
  if (isReady.value && namespace) void findRights(namespace);
});
const answers = takeAnswers();
if (answers) {
  learn(location.href, answers);
  isReady.value = true;
  hydrate(<App />, document.body);
  // Drop the embedded responses that the first render did not use, because they would be stale later.
  setTimeout(keepSentAlong, 0, {});
} else {
  void begin();
  // Keep the server's markup until there is something to render.
  const stop = effect(() => {
    if (isReady.value || isNobody.value || problem.value) queueMicrotask(start);
  });
  function start(): void {
    stop();
    document.body.replaceChildren();
    render(<App />, document.body);
  }
}

/**
 * Returns the API responses embedded in the page. Returns undefined if there are none, or if the URL has a sign-in code
 * that may change the user.
 */
function takeAnswers(): Answers | undefined {
  const block = document.getElementById('sent-along');
  block?.remove();
  return block?.textContent && !hasCode() ? JSON.parse(block.textContent) : undefined;
}
