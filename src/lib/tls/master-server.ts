/**
 * The organization in every master's certificate. Nodes also have server certificates signed by the cluster CA, so a
 * matching address does not prove that a server is a master.
 */
import { checkServerIdentity, type PeerCertificate } from 'node:tls';

const mastersOrganization = 'trimast:masters';

/**
 * Checks that the certificate belongs to a master and names `host`. Pass it as the TLS option `checkServerIdentity`.
 */
export function checkMasterServer(host: string, certificate: PeerCertificate): Error | undefined {
  const { CN: commonName, O: organizations } = certificate.subject;
  if ([organizations].flat().includes(mastersOrganization)) return checkServerIdentity(host, certificate);
  return new Error(`the server is "${commonName}", not a master: its certificate lacks "${mastersOrganization}"`);
}
