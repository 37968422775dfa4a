/**
 * A client that creates the test objects in an API server, Trimast's or Kubernetes', and sends a node's requests to
 * that server.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { agentCertificate } from '../../../src/pki/identities.ts';
import type { PkiDirectory } from '../../../src/pki/pki-directory.ts';
import { core, objectsOf, placed, sides } from './objects.ts';
import { idOf, type NodeRequest, type Served, type Stored } from './requests.ts';

export interface Recording {
  readonly version: string;
  readonly served: readonly Served[];
  /** The HTTP status code of each request, keyed by `idOf(request)`. */
  readonly codes: Readonly<Record<string, number>>;
}

export class NodeClient {
  readonly #port: number;
  readonly #admin: Agent;
  readonly #node: Agent;

  /** `pki` must contain the certificate `admin`. */
  static async connect(port: number, pki: PkiDirectory): Promise<NodeClient> {
    await pki.ensure('own', agentCertificate('own', ['127.0.0.1']));
    return new NodeClient(port, agentOf(pki, 'admin'), agentOf(pki, 'own'));
  }

  constructor(port: number, admin: Agent, node: Agent) {
    this.#port = port;
    this.#admin = admin;
    this.#node = node;
  }

  // biome-ignore lint/suspicious/noExplicitAny: responses of many kinds
  async get(path: string): Promise<any> {
    return JSON.parse((await this.#send(this.#admin, { method: 'GET', path })).text);
  }

  async discover(): Promise<Served[]> {
    const { groups } = (await this.get('/apis')) as { groups: { preferredVersion: { groupVersion: string } }[] };
    const served: Served[] = [];
    for (const root of ['/api/v1', ...groups.map((group) => `/apis/${group.preferredVersion.groupVersion}`)])
      for (const { name, namespaced } of (await this.get(root)).resources) served.push({ root, name, namespaced });
    return served;
  }

  async fill(): Promise<Stored> {
    const stored = new Map();
    const base = [
      placed('/api/v1/namespaces', 'Namespace', 'kube-node-lease'),
      placed(core('serviceaccounts'), 'ServiceAccount', 'default'),
    ];
    for (const { path, object } of [...base, ...sides.flatMap(objectsOf)]) {
      const { code, text } = await this.#send(this.#admin, { method: 'POST', path, body: object });
      if (code === 201) stored.set(`${path}/${object.metadata.name}`, JSON.parse(text));
      else if (code !== 409) throw new Error(`${object.kind} ${object.metadata.name} was not created: ${text}`);
    }
    return stored;
  }

  async ask(requests: readonly NodeRequest[]): Promise<Record<string, number>> {
    const codes: Record<string, number> = {};
    for (const one of requests) {
      const path = one.method === 'GET' ? one.path : `${one.path}${one.path.includes('?') ? '&' : '?'}dryRun=All`;
      codes[idOf(one)] = (await this.#send(this.#node, { ...one, path })).code;
    }
    return codes;
  }

  close(): void {
    this.#admin.destroy();
    this.#node.destroy();
  }

  async #send(agent: Agent, { method, path, body }: NodeRequest): Promise<{ code: number; text: string }> {
    const headers = {
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      ...(/\/(exec|attach|portforward)\b/.test(path) && { connection: 'Upgrade', upgrade: 'SPDY/3.1' }),
    };
    const outgoing = request({ host: '127.0.0.1', port: this.#port, method, path, headers, agent });
    const [response] = (await once(outgoing.end(body && JSON.stringify(body)), 'response')) as [IncomingMessage];
    const code = response.statusCode!;
    if (code !== 200 || !path.includes('watch=true')) return { code, text: await text(response) };
    response.destroy();
    return { code, text: '' };
  }
}

function agentOf(pki: PkiDirectory, name: string): Agent {
  const { caFile, certFile, keyFile } = pki.files(name);
  return new Agent({
    keepAlive: true,
    ca: readFileSync(caFile),
    cert: readFileSync(certFile),
    key: readFileSync(keyFile),
  });
}
