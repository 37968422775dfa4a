/** Signing in at an OpenID Connect provider, and staying signed in: the session is renewed before its token ends. */
import { go, parseRoute } from '../route.ts';
import { call, Failure, getJson, recovery } from './call.ts';
import { findSession, session } from './session.ts';

const path = '/ui/issuers';
const sessionPath = '/ui/session';
/** Set while this browser has a session that can be renewed, so that nobody else asks for that. */
const renewableKey = 'trimast-renewable';
const placeKey = 'trimast-place';
/** After a failure that may pass. */
const againMs = 10_000;

/** Where one can sign in. @throws Failure */
export async function findIssuers(): Promise<readonly string[]> {
  return (await getJson<{ issuers: string[] }>(path)).issuers;
}

/** Leaves the page. @throws Failure */
export async function goToIssuer(issuer: string): Promise<void> {
  const { location: next } = await getJson<{ location: string }>(path, { method: 'POST', body: { issuer } });
  sessionStorage.setItem(placeKey, location.pathname + location.search);
  location.assign(next);
}

/** Takes a provider's answer out of the address, and goes back to the view from which one left. Undefined: there is none. */
export function takeAnswer(): Record<string, string> | undefined {
  if (location.pathname !== '/ui/signed-in') return undefined;
  const answer = Object.fromEntries(new URLSearchParams(location.search));
  go(parseRoute(location.origin + (sessionStorage.getItem(placeKey) ?? '/ui/')), true);
  return answer;
}

/** @throws Failure, also in the provider's words */
export async function signInWith({ code, state, error, error_description }: Record<string, string>): Promise<void> {
  if (!code || !state)
    throw new Failure(
      401,
      `the identity provider rejected the sign-in: ${error_description ?? error ?? 'no reason given'}`,
    );
  await call(sessionPath, { method: 'POST', body: { code, state } });
  localStorage.setItem(renewableKey, 'yes');
}

/** One page at a time: a provider may take each refresh token only once. */
async function renew(): Promise<boolean> {
  if (!localStorage.getItem(renewableKey)) return false;
  return navigator.locks.request(renewableKey, async () => {
    try {
      // Another page may have done it meanwhile.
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

/** Whenever it is known who is signed in: renews in time, and when a request finds nobody, as after a long sleep. */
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
