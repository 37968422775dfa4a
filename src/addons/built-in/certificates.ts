/** The `certificates` add-on: cert-manager as its chart installs it, and a ClusterIssuer for one ACME server. */
import { readFileSync } from 'node:fs';
import type { Container } from '../../api/generated/types/core-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { failure, type Problem, waiting } from '../health.ts';
import type { AddonOption, BuiltInAddon, Manifest, OptionValues } from '../types.ts';

/** The version of the chart that tools/addons/import-cert-manager.ts rendered. */
export const certManagerVersion = 'v1.21.3';
const namespace = 'cert-manager';
const solverImageFlag = '--acme-http01-solver-image=';

interface Issuer extends TypedObject {
  readonly spec?: { readonly acme?: { readonly server?: string } };
  readonly status?: {
    readonly conditions?: readonly { type: string; status: string; message?: string; observedGeneration?: number }[];
  };
}

function imageOption(program: string): [string, AddonOption] {
  const option = {
    description: `the image of cert-manager's ${program}`,
    default: `quay.io/jetstack/cert-manager-${program}:${certManagerVersion}`,
    pattern: /^\S+$/,
    expected: 'an image name',
  };
  return [`${program}-image`, option];
}

export const certificates: BuiltInAddon = {
  name: 'certificates',
  description: `cert-manager ${certManagerVersion}: HTTPS certificates from Let's Encrypt or another ACME server`,
  revision: 1,
  options: {
    email: {
      description: 'the contact address of the ACME account',
      required: true,
      pattern: /^[^\s@,]+@[^\s@,.]+(\.[^\s@,.]+)+$/,
      expected: 'one e-mail address',
    },
    server: {
      description: 'the directory URL of the ACME server',
      default: 'https://acme-v02.api.letsencrypt.org/directory',
      pattern: /^https:\/\/[^\s/]+(\/\S*)?$/,
      expected: 'an https:// URL',
    },
    ca: {
      description: "the CA that signed the ACME server's own certificate, if it is not a public one",
      pattern: /^(?!.*PRIVATE KEY-----)(?=.*-----BEGIN CERTIFICATE-----)/s,
      expected: 'PEM certificates without a private key (use --set-file ca=FILE)',
    },
    'ingress-class': {
      description: "the IngressClass that answers HTTP-01 challenges, if it is not the cluster's default",
      pattern: /^[a-z0-9][-.a-z0-9]{0,252}$/,
      expected: 'the name of an IngressClass',
    },
    'gateway-api': {
      description: "also issue certificates for annotated Gateways; needs Gateway API's CRDs",
      default: 'false',
      pattern: /^(true|false)$/,
      expected: 'true or false',
    },
    ...Object.fromEntries(['controller', 'webhook', 'cainjector', 'acmesolver'].map(imageOption)),
  },
  render(options) {
    const text = readFileSync(new URL('../../api/generated/cert-manager.json', import.meta.url), 'utf8');
    const { objects } = JSON.parse(text) as { objects: Manifest[] };
    for (const { kind, spec } of objects) {
      if (kind !== 'Deployment') continue;
      const { template } = spec as { template: { spec: { containers: Container[] } } };
      template.spec.containers = template.spec.containers.map((container) => configure(container, options));
    }
    return [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } }, ...objects, issuer(options)];
  },
  customProblem: issuerProblem,
};

function configure(container: Container, options: OptionValues): Container {
  const program = container.name.replace('cert-manager-', '');
  const args = (container.args ?? []).map((arg) =>
    arg.startsWith(solverImageFlag) ? solverImageFlag + options['acmesolver-image'] : arg,
  );
  // The flag is opt-in, because the controller exits if it has the flag and the Gateway API CRDs are missing.
  if (program === 'controller' && options['gateway-api'] === 'true') args.push('--enable-gateway-api');
  return { ...container, image: options[`${program}-image`]!, args };
}

function issuer({ email, server, ca, 'ingress-class': ingressClassName }: OptionValues): Manifest {
  const acme = {
    email,
    server,
    ...(ca && { caBundle: Buffer.from(ca).toString('base64') }),
    // cert-manager creates this Secret. It is not in the inventory, so the account survives `addon disable`.
    privateKeySecretRef: { name: 'acme-account' },
    solvers: [{ http01: { ingress: ingressClassName ? { ingressClassName } : {} } }],
  };
  return { apiVersion: 'cert-manager.io/v1', kind: 'ClusterIssuer', metadata: { name: 'acme' }, spec: { acme } };
}

/** The issuer is ready once cert-manager has registered the account with the server of the current spec. */
function issuerProblem({ metadata, spec, status }: Issuer): Problem | undefined {
  const server = spec?.acme?.server;
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  if (!ready || (ready.observedGeneration ?? 0) < (metadata?.generation ?? 0))
    return waiting(`registering an account with ${server}`);
  if (ready.status === 'True') return undefined;
  const message = ready.message ?? '';
  // Go's HTTP client reports a failed request as: Get "URL": cause.
  const cause = /\b(?:Get|Head|Post) "[^"]*": (.*)/s.exec(message)?.[1];
  if (cause === undefined) return failure(`no account at the ACME server ${server}: ${message}`);
  if (cause.includes('x509:'))
    return failure(
      `the ACME server ${server} is not trusted (${cause}); if it has a private CA, pass --set-file ca=FILE`,
    );
  return failure(
    `cannot reach the ACME server ${server} (${cause}); check the option "server", DNS and outbound HTTPS from pods. ` +
      'cert-manager keeps trying, and issued certificates stay in use',
  );
}
