/** The tests that may be skipped. With CI=true, any other skipped test fails the run. */
export interface AllowedSkip {
  readonly file: string;
  /** Matches the full test name. Without it, the entry covers the whole file. */
  readonly test?: RegExp;
  readonly reason: string;
}

const toolchains = 'needs grpcio-tools, Go or Maven, which --full sets up';

export const allowedSkips: readonly AllowedSkip[] = [
  {
    file: 'src/apiserver/grpc/example-clients.test.ts',
    test: /^the (python|go|java) example client /,
    reason: toolchains,
  },
  { file: 'e2e/api/grpc.e2e.ts', test: /> (python|go|java)$/, reason: toolchains },
  {
    file: 'e2e/network/addresses.full.e2e.ts',
    test: /^0 faults$/,
    reason: 'a timing measurement: set TRIMAST_ADDRESS_FAULTS',
  },
  {
    file: 'e2e/node/kernel.full.e2e.ts',
    reason: 'emulates a machine for up to two hours: set TRIMAST_KERNEL_TESTS=1',
  },
  {
    file: 'e2e/node/devices.full.e2e.ts',
    reason: "needs Kubernetes' test drivers in TRIMAST_DEVICE_DRIVERS, and containerd with CDI in TRIMAST_CONTAINERD",
  },
  { file: 'e2e/node/other-containerd.full.e2e.ts', reason: 'needs a second containerd in TRIMAST_CONTAINERD' },
  {
    file: 'e2e/compat/etcd-compare.full.e2e.ts',
    reason: 'needs etcd 3.5 or newer in TRIMAST_ETCD_BIN; Debian 12 packages 3.4',
  },
  { file: 'e2e/compat/stock-sidecars.full.e2e.ts', reason: 'needs the CSI sidecars, built from source' },
  { file: 'e2e/stock/stock.full.e2e.ts', reason: 'needs kubelet, kube-proxy and CoreDNS: see e2e/stock/README.md' },
];
