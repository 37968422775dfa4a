/** A pod that opens connections to the Service `default/kubernetes` in a loop, and logs the result of each. */
import type { Pod } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { HttpClient } from '../client/http-client.ts';
import type { ClusterAccess } from '../client/kubeconfig.ts';
import { objectPath } from '../client/paths.ts';
import { sleep } from '../lib/async/sleep.ts';

const name = 'api-client';
const pauseMs = 100;
const startTimeoutMs = 120_000;
const readAttempts = 20;
const script = `trap exit TERM; while :; do
  if nc -w 1 "$KUBERNETES_SERVICE_HOST" "$KUBERNETES_SERVICE_PORT" </dev/null >/dev/null 2>&1; then echo ok; else echo failed; fi
  sleep ${pauseMs / 1_000}
done`;

export interface PodConnection {
  readonly startMs: number;
  readonly ok: boolean;
}

export interface PodClient {
  /** Resolves when the pod has connected once. @throws Error when it does not */
  start(): Promise<void>;
  /**
   * Returns the pod's connections since the wall-clock time `sinceMs`. Their times are relative to `sinceMs`, and come
   * from the clock of the pod's node.
   */
  connections(sinceMs: number): Promise<PodConnection[]>;
  cleanUp(): Promise<void>;
}

/**
 * Returns a pod client that creates `namespace` at the start and deletes it at cleanup. The image must contain `sh`,
 * `nc` and `sleep`, as busybox does.
 */
export function podClient(access: ClusterAccess, namespace: string, image: string): PodClient {
  const withClient = async <T>(work: (client: HttpClient) => Promise<T>): Promise<T> => {
    const client = new HttpClient(access);
    try {
      return await work(client);
    } finally {
      client.close();
    }
  };
  const logPath = `${objectPath(resources.pods, { namespace, name }, 'log')}?timestamps=true`;
  /** Retries, because the pod may be starting, or its agent may be moving to another master. */
  const retry = async <T>(attempts: number, work: (client: HttpClient) => Promise<T>): Promise<T> => {
    for (let left = attempts - 1; left > 0; left--) {
      try {
        return await withClient(work);
      } catch {
        await sleep(500);
      }
    }
    return withClient(work);
  };
  const cleanUp = () => withClient((client) => client.delete(resources.namespaces, { name: namespace }));
  return {
    async start() {
      const object = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } };
      await withClient((client) => client.create(resources.namespaces, object));
      try {
        await retry(readAttempts, (client) => client.create(resources.pods, podOf(namespace, image)));
        await retry(startTimeoutMs / 500, async (client) => {
          if (!/ ok$/m.test(await client.raw(logPath))) throw new Error('none of its connections has succeeded');
        });
      } catch (cause) {
        await cleanUp().catch(() => undefined);
        const advice = `The pod needs a node that runs containers, and the image ${image} must contain sh, nc and sleep`;
        throw new Error(
          `the API client pod did not start or could not connect: ${(cause as Error).message}. ${advice}`,
          { cause },
        );
      }
    },
    connections: async (sinceMs) =>
      parseConnections(await retry(readAttempts, (client) => client.raw(logPath)), sinceMs),
    cleanUp,
  };
}

function podOf(namespace: string, image: string): Pod {
  const securityContext = {
    runAsNonRoot: true,
    runAsUser: 65_534,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' as const },
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace, name },
    spec: {
      automountServiceAccountToken: false,
      terminationGracePeriodSeconds: 2,
      containers: [{ name, image, command: ['sh', '-c', script], securityContext }],
    },
  };
}

/**
 * Parses the pod's log. A line is written when its connection has ended, so each connection is dated one pause after
 * the previous line.
 */
export function parseConnections(log: string, sinceMs: number): PodConnection[] {
  const lines = [...log.matchAll(/^(\S+) (ok|failed)$/gm)];
  return lines
    .slice(1)
    .map((line, index) => ({ startMs: Date.parse(lines[index]![1]!) + pauseMs - sinceMs, ok: line[2] === 'ok' }))
    .filter(({ startMs }) => startMs >= 0);
}
