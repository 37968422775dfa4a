/** The dashboard's path. Every master serves it at the API's address. */
import { existsSync } from 'node:fs';
import { loadKubeconfig } from '../../client/kubeconfig.ts';

export const dashboardPath = '/ui/';

/** Returns undefined if the kubeconfig is missing or unreadable. */
export function dashboardAddress(kubeconfig: string): string | undefined {
  try {
    return existsSync(kubeconfig) ? loadKubeconfig(kubeconfig).server + dashboardPath : undefined;
  } catch {
    // Ignores the error here, because the commands that need the kubeconfig report it.
    return undefined;
  }
}
