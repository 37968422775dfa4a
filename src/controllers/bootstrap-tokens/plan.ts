/**
 * Computes the expiry and the signatures of bootstrap tokens. The public ConfigMap `cluster-info` describes the cluster
 * to joining hosts, which verify it with their token's signature. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ConfigMap, Secret } from '../../api/generated/types/core-v1.ts';

export const clusterInfo = { namespace: 'kube-public', name: 'cluster-info' } as const;
export const tokenNamespace = 'kube-system';
const tokenType = 'bootstrap.kubernetes.io/token';
const tokenName = /^bootstrap-token-([a-z0-9]{6})$/;
const signaturePrefix = 'jws-kubeconfig-';

/** Signs `text`; `id` and `secret` are the two halves of a token. */
export type Sign = (text: string, id: string, secret: string) => string;

export function isTokenName({ metadata }: Pick<Secret, 'metadata'>): boolean {
  return metadata?.namespace === tokenNamespace && tokenName.test(metadata.name ?? '');
}

export function isBootstrapToken(secret: Secret): boolean {
  return secret.type === tokenType && isTokenName(secret);
}

/** Returns the expiry time, or Infinity if the token has none. An unparsable time counts as expired. */
export function endMs(token: Secret): number {
  const text = field(token, 'expiration');
  return text === '' ? Number.POSITIVE_INFINITY : Date.parse(text) || 0;
}

/**
 * Returns the ConfigMap with one signature for each token that may sign. Returns undefined if it already has exactly
 * these signatures, or has no kubeconfig.
 */
export function planSignatures(
  info: ConfigMap,
  tokens: readonly Secret[],
  nowMs: number,
  sign: Sign,
): ConfigMap | undefined {
  const { data = {} } = info;
  const { kubeconfig } = data;
  if (kubeconfig === undefined) return undefined;
  const signatures = tokens
    .filter((token) => maySign(token, nowMs))
    .map((token) => {
      const id = field(token, 'token-id');
      return [signaturePrefix + id, sign(kubeconfig, id, field(token, 'token-secret'))] as const;
    });
  const others = Object.entries(data).filter(([key]) => !key.startsWith(signaturePrefix));
  const wanted = Object.fromEntries([...others, ...signatures]);
  return isDeepStrictEqual(wanted, { ...data }) ? undefined : { ...info, data: wanted };
}

function maySign(token: Secret, nowMs: number): boolean {
  return (
    field(token, 'usage-bootstrap-signing') === 'true' &&
    field(token, 'token-id') === tokenName.exec(token.metadata?.name ?? '')?.[1] &&
    field(token, 'token-secret') !== '' &&
    endMs(token) > nowMs
  );
}

function field({ data }: Secret, name: string): string {
  return Buffer.from(data?.[name] ?? '', 'base64').toString();
}
