import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { findIssuers, goToIssuer } from '../api/issuer.ts';
import { persist } from '../api/persist.ts';
import { signIn } from '../api/session.ts';
import { Logo } from '../parts/logo.tsx';

/** `reason` explains why an earlier sign-in attempt failed. */
export function SignIn({ onSignedIn, reason }: { onSignedIn: () => Promise<void>; reason: string }) {
  const token = useSignal('');
  const problem = useSignal('');
  const isBusy = useSignal(false);
  const issuers = useSignal<readonly string[]>([]);

  useEffect(() => {
    void persist(findIssuers).then((found) => {
      issuers.value = found;
    });
  }, []);

  async function leaveFor(issuer: string): Promise<void> {
    problem.value = '';
    await goToIssuer(issuer).catch((error: Error) => {
      problem.value = error.message;
    });
  }

  async function submit(event: Event): Promise<void> {
    event.preventDefault();
    isBusy.value = true;
    problem.value = '';
    try {
      await signIn({ token: token.value.trim() });
      await onSignedIn();
    } catch (error) {
      problem.value = (error as Error).message;
    } finally {
      isBusy.value = false;
    }
  }

  return (
    <main class="alone">
      <Logo />
      <h1>Sign in</h1>
      {issuers.value.map((issuer) => (
        <button key={issuer} type="button" onClick={() => leaveFor(issuer)}>
          Sign in with {new URL(issuer).host}
        </button>
      ))}
      <form onSubmit={submit}>
        <label for="token">Token</label>
        <input
          id="token"
          type="password"
          autocomplete="off"
          required
          value={token}
          aria-describedby="how problem"
          onInput={(event) => {
            token.value = event.currentTarget.value;
          }}
        />
        <p id="problem" class="problem" role="alert">
          {problem.value || reason}
        </p>
        <button type="submit" disabled={isBusy}>
          Sign in
        </button>
      </form>
      <div id="how" class="muted">
        <p>Or run one of these commands:</p>
        <dl>
          <dt>
            <code>trimast ui</code>
          </dt>
          <dd>opens the dashboard and signs you in</dd>
          <dt>
            <code>kubectl create token NAME</code>
          </dt>
          <dd>prints a service account token</dd>
        </dl>
      </div>
    </main>
  );
}
