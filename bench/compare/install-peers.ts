/** The systems that Trimast is compared with. Kubernetes comes from conda-forge; the rest is built from Go modules. */
import { join } from 'node:path';
import { installConda, installGo, installOnce, kubernetesVersion } from '../../tools/test/install-once.ts';

/**
 * etcd is built from source because conda-forge has only 3.4, which is several times slower. The last release of the
 * load generator's module is 3.6.8.
 */
export const peerVersions = { kubernetes: kubernetesVersion, etcd: '3.6.16', benchmark: '3.6.8', kwok: '0.8.0' };

export interface Peers {
  /** The directory of kube-apiserver, kube-controller-manager and kube-scheduler. */
  readonly kubernetes: string;
  readonly etcd: string;
  /** The path of etcd's load generator. */
  readonly benchmark: string;
  readonly kwok: string;
  /** The directory of kwok's rules for simulated nodes and pods. */
  readonly kwokStages: string;
}

export function installPeers(): Peers {
  const kubernetes = installConda('kubernetes-server', peerVersions.kubernetes);
  if (!kubernetes || !installGo())
    throw new Error(
      'cannot install Kubernetes and Go for the comparison: micromamba, mamba or conda must be on PATH and able to reach conda-forge',
    );
  const kwok = build('kwok', 'sigs.k8s.io/kwok/cmd/kwok', (prefix) => [
    ['sh', '-c', 'cd "$0" && ln -s "$(go list -m -f {{.Dir}} sigs.k8s.io/kwok)/kustomize/stage" stages', prefix],
  ]);
  return {
    kubernetes,
    etcd: build('etcd', 'go.etcd.io/etcd/server/v3'),
    benchmark: build('benchmark', 'go.etcd.io/etcd/v3/tools/benchmark'),
    kwok,
    kwokStages: join(kwok, '../../stages'),
  };
}

type Command = [string, ...string[]];

/**
 * Builds a Go program as a dependency of an empty module, because `go install` rejects modules with `replace`
 * directives.
 */
function build(
  name: 'etcd' | 'benchmark' | 'kwok',
  main: string,
  more: (prefix: string) => Command[] = () => [],
): string {
  const version = peerVersions[name];
  const bin = installOnce(`${name}-${version}`, (prefix) => {
    const go = (...args: string[]): Command => [
      'env',
      ...['-C', prefix, 'CGO_ENABLED=0', 'GOFLAGS=-mod=mod -buildvcs=false', 'GOTOOLCHAIN=auto', 'go', ...args],
    ];
    return [
      ['mkdir', '-p', prefix],
      go('mod', 'init', 'peer'),
      go('get', `${main}@v${version}`),
      go('build', '-ldflags=-s -w', '-o', `bin/${name}`, main),
      ...more(prefix),
    ];
  });
  if (!bin) throw new Error(`cannot build ${name} ${version}: see the output above`);
  return join(bin, name);
}
