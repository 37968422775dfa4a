/** The dashboard: finds out who is here and what there is, then shows the page that the address names. */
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

/** Why there is nothing to see yet. */
const problem = signal('');
const isReady = signal(false);
const isTrying = signal(false);

async function begin(): Promise<void> {
  isTrying.value = true;
  const code = takeCode();
  const answer = takeAnswer();
  const enter = code ? () => signIn({ code }) : answer && (() => signInWith(answer));
  const refusal = enter ? await untilAnswered(enter).then(() => '', messageOf) : '';
  // All at once: none needs the answer of another.
  forgetRights();
  const places = new Set(['', route.value.namespace]);
  const isKnown = Promise.all([untilAnswered(findKinds), ...[...places].map(findRights)]);
  // Whether there is anybody says the session.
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

/** Who may not see all of them begins with the first that is theirs. */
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
        <h1>Cannot reach the cluster</h1>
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
// Rights in a namespace are asked for when it is first looked at.
effect(() => {
  const { namespace } = route.value;
  if (isReady.value && namespace) void findRights(namespace);
});
const answers = takeAnswers();
if (answers) {
  learn(location.href, answers);
  isReady.value = true;
  hydrate(<App />, document.body);
  // What nobody has asked for by then is old when somebody does.
  setTimeout(keepSentAlong, 0, {});
} else {
  void begin();
  // Until there is something to say, the page stays as it came.
  const stop = effect(() => {
    if (isReady.value || isNobody.value || problem.value) queueMicrotask(start);
  });
  function start(): void {
    stop();
    document.body.replaceChildren();
    render(<App />, document.body);
  }
}

/** Those that came with the page, unless somebody is about to sign in anew. */
function takeAnswers(): Answers | undefined {
  const block = document.getElementById('sent-along');
  block?.remove();
  return block?.textContent && !hasCode() ? JSON.parse(block.textContent) : undefined;
}
