/** The text of a pod's /etc/hosts. Pure. */
import { asOneLine } from '../../api/kinds/pod/validate-names-in-files.ts';
import { podFqdn, podHostname } from '../pod/sandbox-spec.ts';
import type { WantedPod } from '../pod/types.ts';

export function hostsFile(pod: WantedPod, podIps: readonly string[], clusterDomain: string): string {
  const names = [podFqdn(pod, clusterDomain), podHostname(pod)].filter((name) => name !== undefined).join('\t');
  return [
    '# Kubernetes-managed hosts file.',
    '127.0.0.1\tlocalhost',
    '::1\tlocalhost ip6-localhost ip6-loopback',
    'fe00::0\tip6-localnet',
    'fe00::0\tip6-mcastprefix',
    'fe00::1\tip6-allnodes',
    'fe00::2\tip6-allrouters',
    ...podIps.map((ip) => `${ip}\t${names}`),
    ...aliasLines(pod),
    '',
  ].join('\n');
}

/** `nodeHosts` is the content of the node's own /etc/hosts. */
export function hostNetworkHostsFile(pod: WantedPod, nodeHosts: string): string {
  return ['# Kubernetes-managed hosts file (host network).', nodeHosts.trimEnd(), ...aliasLines(pod), ''].join('\n');
}

function aliasLines({ spec }: WantedPod): string[] {
  const aliases = (spec.hostAliases ?? []).map(
    ({ ip, hostnames = [] }) => `${ip}\t${hostnames.flatMap(asOneLine).join('\t')}`,
  );
  return aliases.length > 0 ? ['', '# Entries added by HostAliases.', ...aliases] : [];
}
