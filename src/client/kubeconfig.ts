/**
 * Reads and merges kubeconfigs by the rules of client-go. Impersonation is not supported, and is an error.
 * So are `auth-provider`, `username` and `password`, unless the user also has supported credentials.
 */

import { existsSync, readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { decodeText } from '../lib/config/decode-text.ts';
import { readYaml } from '../lib/yaml/index.ts';
import { type ExecConfig, ExecPlugin } from './credentials/exec-plugin.ts';
import { FileCredentials } from './credentials/files.ts';
import type { CredentialSource, Credentials } from './credentials/source.ts';

export interface ClusterAccess {
  /** The server's URL, such as `https://host:port`, without a trailing slash. */
  readonly server: string;
  /** The CA certificates in PEM format. If absent, the default CAs of Node.js are used. */
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly token?: string | undefined;
  /** The source of credentials that can change. If it is set, requests use it instead of `cert`, `key` and `token`. */
  readonly credentials?: CredentialSource | undefined;
  /** Name to expect in the server's certificate instead of the host. */
  readonly serverName?: string | undefined;
  readonly insecureSkipVerify?: boolean | undefined;
  /** An HTTP or SOCKS5 proxy. Every connection to the cluster must go through it, or be refused. */
  readonly proxyUrl?: string | undefined;
  /** The context's namespace, or `default` if it sets none. */
  readonly namespace: string;
}

type Fields = Readonly<Record<string, unknown>>;

/** A whole file, or one of its contexts, clusters or users. */
interface Section {
  readonly fields: Fields;
  /** The base directory for relative paths. */
  readonly directory: string;
}

/** Fields that are rejected unless the user also has supported credentials, each with the advice for its error. */
const unsupportedCredentials: Readonly<Record<string, string>> = {
  'auth-provider': 'use an exec credential plugin',
  username: 'use a token or a client certificate',
  password: 'use a token or a client certificate',
};
const supportedCredentials = ['token', 'tokenFile', 'client-certificate', 'client-certificate-data', 'exec'];

/** Fields that are always rejected. Ignoring them would use another identity than the file specifies. */
const unsupported: Readonly<Record<string, string>> = {
  as: "use the impersonated user's own credentials",
  'as-uid': "use the impersonated user's own credentials",
  'as-groups': "use the impersonated user's own credentials",
  'as-user-extra': "use the impersonated user's own credentials",
};

/**
 * @param text The file's content, in YAML or JSON.
 * @param folder The base directory for relative paths.
 * @param contextName Defaults to the file's `current-context`.
 * @throws Error that names the missing or unsupported setting
 */
export function parseKubeconfig(text: string, folder = '.', contextName?: string): ClusterAccess {
  return accessOf([parseFile(text, folder)], contextName);
}

/**
 * @param file A path, or several colon-separated paths as in `KUBECONFIG`. Missing files in a list are skipped, and the
 * first file that defines a name or `current-context` wins.
 * @throws Error that names the file and what is wrong in it
 */
export function loadKubeconfig(file: string, contextName?: string): ClusterAccess {
  const isList = file.includes(':') && !existsSync(file);
  const paths = isList ? file.split(':').filter((path) => existsSync(path)) : [file];
  if (paths.length === 0) throw new Error(`${file}: none of these kubeconfig files exists`);
  const files = paths.map((path) => {
    const bytes = readFileSync(path);
    return naming(path, () => parseFile(decodeText(bytes), dirname(path)));
  });
  return naming(file, () => accessOf(files, contextName));
}

function naming<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw new Error(`${file}: ${(cause as Error).message}`, { cause });
  }
}

function parseFile(text: string, directory: string): Section {
  const fields = readYaml(text) ?? {};
  if (typeof fields !== 'object') throw new Error('kubeconfig: the file is not a YAML mapping');
  return { fields: fields as Fields, directory: resolve(directory) };
}

function accessOf(files: readonly Section[], contextName: string | undefined): ClusterAccess {
  const wanted = contextName ?? files.map((file) => textOf(file, 'current-context')).find(Boolean);
  if (!wanted) throw new Error('kubeconfig: current-context is not set');
  const context = findSection(files, 'context', wanted);
  const clusterName = String(context.fields.cluster);
  const cluster = findSection(files, 'cluster', clusterName);
  const server = textOf(cluster, 'server');
  if (!server) throw new Error(`kubeconfig: cluster "${clusterName}" has no server`);
  const proxyUrl = proxyUrlOf(cluster, clusterName);
  const caFile = pathOf(cluster, 'certificate-authority');
  const connection = {
    server: server.replace(/\/+$/, ''),
    ca: dataOf(cluster, 'certificate-authority') ?? (caFile && readFileSync(caFile, 'utf8')),
    serverName: textOf(cluster, 'tls-server-name'),
    insecureSkipVerify: cluster.fields['insecure-skip-tls-verify'] === true,
    ...(proxyUrl && { proxyUrl }),
    namespace: textOf(context, 'namespace') ?? 'default',
  };
  const userName = textOf(context, 'user');
  if (!userName) return connection;
  return { ...connection, ...credentialsOf(findSection(files, 'user', userName), pluginCluster(cluster, connection)) };
}

/** The warnings that this process has emitted. A command may load the same kubeconfig several times. */
const warned = new Set<string>();

/**
 * Without the proxy, the same address might be another cluster, which would get the credentials and the writes. Even a
 * verified certificate does not rule that out, because a restored copy has the same CA. So only the user
 * can decide to bypass it.
 */
function proxyUrlOf(cluster: Section, name: string): string | undefined {
  const url = textOf(cluster, 'proxy-url');
  if (!url) return undefined;
  const field = `kubeconfig: cluster "${name}": the field "proxy-url"`;
  if (process.env.TRIMAST_IGNORE_PROXY_URL !== '1') {
    if (/^(https?|socks5):\/\/./i.test(url) && URL.canParse(url)) return url;
    // The message omits the value, which may hold a password.
    throw new Error(`${field} must be an http, https or socks5 URL`);
  }
  const warning = `${field} is ignored, so the server must be reachable directly`;
  if (!warned.has(warning)) process.emitWarning(warning);
  warned.add(warning);
  return undefined;
}

function credentialsOf(user: Section, cluster: object): Credentials & Pick<ClusterAccess, 'credentials'> {
  const fixed = {
    token: textOf(user, 'token'),
    cert: dataOf(user, 'client-certificate'),
    key: dataOf(user, 'client-key'),
  };
  const files = {
    token: pathOf(user, 'tokenFile'),
    cert: fixed.cert ? undefined : pathOf(user, 'client-certificate'),
    key: fixed.key ? undefined : pathOf(user, 'client-key'),
  };
  if ((fixed.cert ?? files.cert) && !(fixed.key ?? files.key))
    throw new Error('kubeconfig: client-certificate is set, but client-key is not');
  if (files.token ?? files.cert ?? files.key) {
    const credentials = new FileCredentials(files, fixed);
    return { ...credentials.current, credentials };
  }
  const exec = user.fields.exec as ExecConfig | null | undefined;
  // As in client-go, a plugin is not run for a user who has other credentials.
  if (!exec || fixed.token || fixed.cert) return fixed;
  return { credentials: new ExecPlugin(exec, user.directory, cluster) };
}

/** Builds the `spec.cluster` of an ExecCredential. */
function pluginCluster({ fields }: Section, access: ClusterAccess): object {
  const { server, ca, serverName, insecureSkipVerify, proxyUrl } = access;
  const extensions = (fields.extensions ?? []) as readonly Fields[];
  return {
    server,
    'tls-server-name': serverName,
    'insecure-skip-tls-verify': insecureSkipVerify || undefined,
    'proxy-url': proxyUrl,
    'certificate-authority-data': ca && Buffer.from(ca).toString('base64'),
    config: extensions.find(({ name }) => name === 'client.authentication.k8s.io/exec')?.extension ?? null,
  };
}

function findSection(files: readonly Section[], kind: 'context' | 'cluster' | 'user', name: string): Section {
  for (const { fields: file, directory } of files) {
    const entry = ((file[`${kind}s`] ?? []) as readonly Fields[]).find((one) => String(one.name) === name);
    if (!entry) continue;
    const fields = (entry[kind] ?? {}) as Fields;
    const hasCredentials = supportedCredentials.some((field) => fields[field]);
    for (const [field, advice] of Object.entries({ ...(!hasCredentials && unsupportedCredentials), ...unsupported })) {
      if (Object.keys(fields[field] ?? '').length > 0)
        throw new Error(`kubeconfig: ${kind} "${name}": the field "${field}" is not supported: ${advice}`);
    }
    return { fields, directory };
  }
  throw new Error(`kubeconfig: no ${kind} "${name}"`);
}

/** Returns the field as text. An empty value counts as absent. */
function textOf({ fields }: Section, field: string): string | undefined {
  return String(fields[field] ?? '') || undefined;
}

function pathOf(section: Section, field: string): string | undefined {
  const path = textOf(section, field);
  return path && resolve(section.directory, path);
}

function dataOf(section: Section, field: string): string | undefined {
  const data = textOf(section, `${field}-data`);
  return data && Buffer.from(data, 'base64').toString('utf8');
}
