/** Signs in through an OpenID Connect provider, and renews the session if it is renewable. */
import { go, parseRoute } from '../route.ts';
import { call, Failure, getJson, recovery } from './call.ts';
import { findSession, session } from './session.ts';

const path = '/ui/issuers';
const sessionPath = '/ui/session';
/**
 * A localStorage key that is set after a sign-in through a provider, and removed when a renewal gets a 401. If the key
 * is absent, no renewal is attempted.
 */
const renewableKey = 'trimast-renewable';
const placeKey = 'trimast-place';
/** The retry delay after a transient failure. */
const againMs = 10_000;

/**
 * Returns the issuers at which a user can sign in.
 *
 * @throws Failure
 */
export async function findIssuers(): Promise<readonly string[]> {
  return (await getJson<{ issuers: string[] }>(path)).issuers;
}

/**
 * Navigates to the issuer's sign-in page.
 *
 * @throws Failure
 */
export async function goToIssuer(issuer: string): Promise<void> {
  const { location: next } = await getJson<{ location: string }>(path, { method: 'POST', body: { issuer } });
  sessionStorage.setItem(placeKey, location.pathname + location.search);
  location.assign(next);
}

/**
 * Returns the provider's callback parameters from the URL, and restores the view from before the sign-in. Returns
 * undefined if this is not a callback.
 */
export function takeAnswer(): Record<string, string> | undefined {
  if (location.pathname !== '/ui/signed-in') return undefined;
  const answer = Object.fromEntries(new URLSearchParams(location.search));
  go(parseRoute(location.origin + (sessionStorage.getItem(placeKey) ?? '/ui/')), true);
  return answer;
}

/** @throws Failure, with the provider's message if it rejected the sign-in */
export async function signInWith({ code, state, error, error_description }: Record<string, string>): Promise<void> {
  if (!code || !state)
    throw new Failure(
      401,
      `the identity provider rejected the sign-in: ${error_description ?? error ?? 'no reason given'}`,
    );
  await call(sessionPath, { method: 'POST', body: { code, state } });
  localStorage.setItem(renewableKey, 'yes');
}

/** Renews the session. Only one tab does so at a time, because a provider may accept each refresh token only once. */
async function renew(): Promise<boolean> {
  if (!localStorage.getItem(renewableKey)) return false;
  return navigator.locks.request(renewableKey, async () => {
    try {
      // Check the session first, because another tab may have renewed it meanwhile.
      const found = await fetch(sessionPath);
      if (found.ok && (await found.json()).renewInMs > 0) return true;
      const answer = await fetch(sessionPath, { method: 'PUT' });
      if (answer.status === 401) localStorage.removeItem(renewableKey);
      return answer.ok;
    } catch {
      return false;
    }
  });
}

let timer: ReturnType<typeof setTimeout> | undefined;

/** Renews the session before it expires, and also after a 401, such as when the computer wakes from a long sleep. */
export function keepSignedIn(): void {
  recovery.attempt = renew;
  session.subscribe((current) => {
    clearTimeout(timer);
    const { renewInMs } = current ?? {};
    if (renewInMs !== undefined) timer = setTimeout(renewNow, renewInMs);
  });
}

async function renewNow(): Promise<void> {
  const isRenewed = await renew();
  if (isRenewed) await findSession().catch((error: unknown) => !(error instanceof Failure) && again());
  else if (localStorage.getItem(renewableKey)) again();
}

function again(): void {
  timer = setTimeout(renewNow, againMs);
}
