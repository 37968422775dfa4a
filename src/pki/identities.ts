/**
 * The certificate identities of cluster members and of clients such as the administrator. Masters authorize by common
 * name and organizations.
 */
import { isIP } from 'node:net';
import type { CertificateRequest } from './certificate-authority.ts';

/**
 * A master's certificate is for both client and server use. It covers the master's own names and the API's in-cluster
 * names.
 */
export function masterCertificate(options: {
  readonly name: string;
  /** The IP addresses and host names at which the master is reached. */
  readonly addresses: readonly string[];
  readonly dnsNames?: readonly string[];
  readonly clusterDomain: string;
}): CertificateRequest {
  const inCluster = ['kubernetes', 'kubernetes.default', 'kubernetes.default.svc'];
  return {
    commonName: `trimast:master:${options.name}`,
    organizations: ['trimast:masters', 'system:masters'],
    dnsNames: unique([
      options.name,
      'localhost',
      ...inCluster,
      `kubernetes.default.svc.${options.clusterDomain}`,
      ...(options.dnsNames ?? []),
      ...options.addresses.filter((address) => isIP(address) === 0),
    ]),
    ips: unique(['127.0.0.1', ...options.addresses.filter((address) => isIP(address) !== 0)]),
    usages: ['server', 'client'],
  };
}

export function agentCertificate(nodeName: string, addresses: readonly string[]): CertificateRequest {
  return {
    commonName: `system:node:${nodeName}`,
    organizations: ['system:nodes'],
    dnsNames: [nodeName],
    ips: unique(addresses),
    usages: ['server', 'client'],
  };
}

export function loadBalancerCertificate(name: string): CertificateRequest {
  return {
    commonName: `trimast:lb:${name}`,
    organizations: ['trimast:load-balancers'],
    usages: ['client'],
  };
}

export function userCertificate(name: string, organizations: readonly string[]): CertificateRequest {
  return { commonName: name, organizations, usages: ['client'] };
}

/** The identity of etcdctl and other clients of the etcd API. */
export const etcdClientCertificate: CertificateRequest = userCertificate('etcd-client', ['trimast:etcd-clients']);

/**
 * The common name of the client certificate, issued by the front-proxy CA, that masters present to aggregated API
 * servers.
 */
export const frontProxyName = 'trimast-front-proxy';
export const frontProxyCertificate: CertificateRequest = userCertificate(frontProxyName, []);

export const adminCertificate: CertificateRequest = userCertificate('kubernetes-admin', ['system:masters']);

function unique(values: readonly string[]): string[] {
  return [...new Set(values)];
}
