/** Finds the cluster and the credentials, searching in the same order as kubectl. */
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { FileCredentials } from '../credentials/files.ts';
import { type ClusterAccess, loadKubeconfig } from '../kubeconfig.ts';
import type { ConnectOptions } from './types.ts';

const serviceAccountDirectory = '/var/run/secrets/kubernetes.io/serviceaccount';

/** @throws Error that names the file that is missing or invalid */
export function findAccess(
  { kubeconfig, context }: ConnectOptions,
  env: NodeJS.ProcessEnv = process.env,
  podDirectory = serviceAccountDirectory,
): ClusterAccess {
  if (kubeconfig) return loadKubeconfig(kubeconfig, context);
  const files = env.KUBECONFIG || join(homedir(), '.kube/config');
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = env;
  // Prefers a kubeconfig to the pod's service account. A `context` always requires a kubeconfig.
  if (!host || context || files.split(':').some((file) => existsSync(file))) return loadKubeconfig(files, context);
  const read = (name: string) => readFileSync(join(podDirectory, name), 'utf8').trim();
  return {
    server: `https://${host.includes(':') ? `[${host}]` : host}:${port}`,
    ca: read('ca.crt'),
    credentials: new FileCredentials({ token: join(podDirectory, 'token') }),
    namespace: read('namespace'),
  };
}
