import { describe, expect, test } from 'vitest';
import { resolveOptions } from '../options.ts';
import { imagesOf } from '../plan.ts';
import { certificates, certManagerVersion } from './certificates.ts';

const email = 'me@example.com';
const pem = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
const render = (options: Record<string, string> = {}) =>
  certificates.render(resolveOptions(certificates, { email, ...options }));
const issuerSpec = (options?: Record<string, string>) =>
  render(options).find(({ kind }) => kind === 'ClusterIssuer')?.spec;

describe('render', () => {
  test('the imported Deployments are labeled with the version to which the images are pinned', () => {
    const deployments = render().filter(({ kind }) => kind === 'Deployment');
    const versions = deployments.map(({ metadata }) => metadata.labels?.['app.kubernetes.io/version']);
    expect(versions).toEqual([certManagerVersion, certManagerVersion, certManagerVersion]);
  });

  test("with only an e-mail address, the issuer uses Let's Encrypt and the default IngressClass", () => {
    expect(issuerSpec()).toEqual({
      acme: {
        email,
        server: 'https://acme-v02.api.letsencrypt.org/directory',
        privateKeySecretRef: { name: 'acme-account' },
        solvers: [{ http01: { ingress: {} } }],
      },
    });
  });

  test('a custom server, its CA and an IngressClass are set on the issuer', () => {
    expect(issuerSpec({ server: 'https://ca.internal/acme', ca: pem, 'ingress-class': 'nginx' })).toMatchObject({
      acme: {
        server: 'https://ca.internal/acme',
        caBundle: btoa(pem),
        solvers: [{ http01: { ingress: { ingressClassName: 'nginx' } } }],
      },
    });
  });

  test('the image options replace every image', () => {
    const programs = ['cainjector', 'controller', 'webhook', 'acmesolver'];
    const manifests = render(Object.fromEntries(programs.map((name) => [`${name}-image`, `mirror/${name}:1`])));
    expect(imagesOf(manifests)).toEqual(['mirror/cainjector:1', 'mirror/controller:1', 'mirror/webhook:1']);
    expect(JSON.stringify(manifests)).toContain('--acme-http01-solver-image=mirror/acmesolver:1');
    expect(JSON.stringify(manifests)).not.toContain('quay.io');
  });

  test('only the controller gets --enable-gateway-api, and only if the option is set', () => {
    const having = (options?: Record<string, string>) =>
      render(options).filter((one) => JSON.stringify(one).includes('"--enable-gateway-api"'));
    expect(having()).toEqual([]);
    expect(having({ 'gateway-api': 'true' }).map(({ metadata }) => metadata.name)).toEqual(['cert-manager']);
  });

  test.each([
    [{ email: '' }, 'needs --set email='],
    [{ email: 'me' }, 'one e-mail address'],
    [{ email: 'a@example.com,b@example.com' }, 'one e-mail address'],
    [{ server: 'http://ca.internal/acme' }, 'an https:// URL'],
    [{ ca: '/etc/ssl/ca.pem' }, '--set-file ca=FILE'],
    [{ ca: `${pem}-----BEGIN EC PRIVATE KEY-----\n` }, 'without a private key'],
    [{ 'gateway-api': 'yes' }, 'true or false'],
  ])('refuses %j', (options, message) => {
    expect(() => render(options)).toThrow(message);
  });
});

describe('the state of the issuer', () => {
  const server = 'https://ca.internal/acme';
  const problem = (...conditions: object[]) => {
    const issuer = { metadata: { generation: 2 }, spec: { acme: { server } }, status: { conditions } };
    return certificates.customProblem?.(issuer);
  };
  const ready = (status: string, observedGeneration: number, message = '') => ({
    type: 'Ready',
    status,
    observedGeneration,
    message,
  });

  test('is ready only if the Ready condition is True for the current generation', () => {
    const registering = { isFailure: false, message: `registering an account with ${server}` };
    expect(problem()).toEqual(registering);
    expect(problem(ready('True', 1))).toEqual(registering);
    expect(problem(ready('False', 1))).toEqual(registering);
    expect(problem(ready('True', 2))).toBeUndefined();
  });

  test.each([
    [`Get "${server}": dial tcp: i/o timeout`, `cannot reach the ACME server ${server} (dial tcp: i/o timeout)`],
    [`Get "${server}": tls: x509: certificate signed by unknown authority`, 'pass --set-file ca=FILE'],
    ['400 urn:ietf:params:acme:error:invalidContact: forbidden domain', 'invalidContact: forbidden domain'],
  ])('is a failure with an explanation if the registration fails with %s', (cause, expected) => {
    const found = problem(ready('False', 2, `Failed to register ACME account: ${cause}`));
    expect(found).toEqual({ isFailure: true, message: expect.stringContaining(expected) });
  });
});
