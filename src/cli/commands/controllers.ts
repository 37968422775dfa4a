/**
 * `trimast controllers --kubeconfig F`: runs the controllers against any Kubernetes API server, in place of its
 * kube-controller-manager.
 */
import { readFileSync } from 'node:fs';
import { issueLegacyToken } from '../../apiserver/authentication/legacy-tokens.ts';
import { readServiceAccountKeys } from '../../apiserver/authentication/service-account-keys.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { type ControllerOptions, keptParts, startControllers } from '../../controllers/index.ts';
import { nodeLeases } from '../../controllers/node-lifecycle/node-leases.ts';
import { type Selection, selectControllers } from '../../controllers/selection.ts';
import { systemClock } from '../../lib/clock.ts';
import { createCertificateSigner } from '../../server/certificate-signer.ts';
import { CliError } from '../cli-error.ts';
import { accessReviews, clusterMetrics, deletableResources } from '../loops/cluster-parts.ts';
import type { LoopOptions } from '../loops/loop-options.ts';
import { accessOf, runLoops } from '../loops/run-loops.ts';

export interface ControllersOptions extends LoopOptions {
  readonly controllers: readonly string[];
  readonly useServiceAccountCredentials: boolean;
  readonly rootCaFile?: string | undefined;
  readonly serviceAccountPrivateKeyFile?: string | undefined;
  readonly clusterSigningCertFile?: string | undefined;
  readonly clusterSigningKeyFile?: string | undefined;
  readonly allocateNodeCidrs: boolean;
  readonly clusterCidr?: string | undefined;
  readonly nodeCidrMaskSizeIpv4: number;
  readonly nodeCidrMaskSizeIpv6: number;
  /** In milliseconds. */
  readonly nodeMonitorGracePeriod: number;
}

/** These controllers are always disabled, because a Kubernetes API server does their work itself. */
const ofApiServer = ['event-ttl', 'custom-resource-definitions'];

export async function controllers(options: ControllersOptions): Promise<void> {
  const { disabled, missing } = selectionOf(options);
  const fixed = fixedParts(options);
  const signing = signingFiles(options);
  await runLoops(
    {
      name: 'controllers',
      standsFor: 'kube-controller-manager',
      ownAccounts: options.useServiceAccountCredentials,
      async start({ client, signal, ...context }, clients, logger) {
        if (missing.length > 0) logger.warn({ missing }, 'these controllers are not implemented');
        const informers = new InformerSet({ client, signal, logger, keep: keptParts });
        const authorizer = accessReviews(clients.clientOf('certificate-controller'));
        const parts: ControllerOptions = {
          ...fixed,
          informers,
          disabled,
          deletableResources: await deletableResources(clients),
          metrics: clusterMetrics(clients, 'horizontal-pod-autoscaler'),
          certificateSigner: signing && createCertificateSigner(signing, authorizer),
          nodeLifecycle: {
            graceMs: options.nodeMonitorGracePeriod,
            lastSeen: nodeLeases(informers, systemClock, { client, graceMs: options.nodeMonitorGracePeriod }),
          },
        };
        // As in upstream Kubernetes, the tokens controller uses the controller manager's own credentials.
        const clientOf = (account: string) => (account === 'tokens-controller' ? client : clients.clientOf(account));
        await startControllers({ ...context, client, clientOf, signal }, parts, logger);
      },
    },
    options,
  );
}

function selectionOf({ controllers: items, allocateNodeCidrs }: ControllersOptions): Selection {
  try {
    const { disabled, missing } = selectControllers(items);
    return { disabled: [...disabled, ...ofApiServer, ...(allocateNodeCidrs ? [] : ['node-ipam'])], missing };
  } catch (cause) {
    throw new CliError('--controllers is invalid', { cause, exitCode: 2 });
  }
}

/**
 * Builds the controller options for the root CA, the pod network and legacy service account tokens. It runs once,
 * before the leader election.
 */
function fixedParts(options: ControllersOptions): Pick<ControllerOptions, 'caPem' | 'network' | 'issueSecretToken'> {
  const { rootCaFile, serviceAccountPrivateKeyFile: keyFile, clusterCidr } = options;
  const caPem = rootCaFile ? readFileSync(rootCaFile, 'utf8') : accessOf(options).ca;
  if (!caPem)
    throw new CliError(
      'no CA certificate was found: use --root-ca-file with a non-empty file, or a kubeconfig that includes the CA certificate',
      {
        exitCode: 2,
      },
    );
  if (options.allocateNodeCidrs && !clusterCidr)
    throw new CliError('--allocate-node-cidrs needs --cluster-cidr', { exitCode: 2 });
  const keys = keyFile ? readServiceAccountKeys(keyFile) : undefined;
  return {
    caPem,
    network: {
      podCidr: clusterCidr ?? '',
      nodeCidrMaskSize: options.nodeCidrMaskSizeIpv4,
      nodeCidrMaskSizeIPv6: options.nodeCidrMaskSizeIpv6,
    },
    issueSecretToken:
      keys &&
      ((secret, account) =>
        issueLegacyToken(keys, {
          namespace: secret.metadata!.namespace!,
          secret: secret.metadata!.name!,
          account: { name: account.metadata!.name!, uid: account.metadata!.uid! },
        })),
  };
}

function signingFiles({ clusterSigningCertFile: certFile, clusterSigningKeyFile: keyFile }: ControllersOptions) {
  if (!certFile !== !keyFile)
    throw new CliError('--cluster-signing-cert-file and --cluster-signing-key-file must be given together', {
      exitCode: 2,
    });
  return certFile && keyFile ? { certFile, keyFile } : undefined;
}
