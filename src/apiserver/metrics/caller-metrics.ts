/**
 * Caller metrics as in kube-apiserver: requests by category of user name, never by individual user, and the remaining
 * validity of client certificates.
 */
import { metrics } from '../../lib/metrics/registry.ts';

const hour = 3_600;
const day = 24 * hour;

const requests = metrics.counter({
  name: 'authenticated_user_requests',
  help: 'Authenticated requests, by category of user name.',
  labels: ['username'],
});
const certificateLife = metrics.histogram({
  name: 'apiserver_client_certificate_expiration_seconds',
  help: 'Time until the client certificate of a request expires.',
  buckets: [
    ...[0, hour / 2, hour, 2 * hour, 6 * hour, 12 * hour],
    ...[1, 2, 4, 7, 30, 90, 180, 360].map((days) => days * day),
  ],
});

const wellKnown: ReadonlyMap<string, ReturnType<typeof requests.with>> = new Map(
  ['admin', 'client', 'kube_proxy', 'kubelet', 'system:serviceaccount:kube-system:default'].map((name) => [
    name,
    requests.with(name),
  ]),
);
const addresses = requests.with('email_id');
const others = requests.with('other');
const lives = certificateLife.with();

export function callerKnown(name: string): void {
  (wellKnown.get(name) ?? (name.includes('@') ? addresses : others)).add();
}

/** `endsMs` is the certificate's expiry, in milliseconds since 1970. */
export function certificateShown(endsMs: number): void {
  lives.observe((endsMs - Date.now()) / 1000);
}
