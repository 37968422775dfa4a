/**
 * Matches images against credential patterns such as `registry.example:5000/team`. `*` and `?` match within one label
 * of the host name. The number of labels and the port must be equal, and the image's path must begin with the
 * pattern's. Pure.
 */
import { normalizeReference } from '../../lib/image-reference.ts';

/** The key under which Docker's tools store the credentials for Docker Hub. */
const HUB_KEY = 'index.docker.io';

/** `pattern` may include a scheme and a registry API path (`https://host/v1/`). Both are ignored. */
export function matchesRegistry(pattern: string, image: string): boolean {
  const [wanted, wantedPath] = split(pattern.replace(/^https?:\/\//, '').replace(/\/v[12](\/|$)/, '/'));
  const [host, path] = split(normalizeReference(image));
  if (host === 'docker.io' && wanted === HUB_KEY) return true;
  return matchesHost(wanted, host) && path.startsWith(wantedPath);
}

function split(name: string): [host: string, path: string] {
  const slash = name.indexOf('/');
  return slash < 0 ? [name, ''] : [name.slice(0, slash), name.slice(slash + 1)];
}

function matchesHost(pattern: string, host: string): boolean {
  const [wantedName = '', wantedPort = ''] = pattern.split(':');
  const [name = '', port = ''] = host.split(':');
  const [wanted, labels] = [wantedName.split('.'), name.split('.')];
  if (port !== wantedPort || wanted.length !== labels.length) return false;
  return wanted.every((glob, i) => matchesLabel(glob, labels[i]!));
}

function matchesLabel(glob: string, label: string): boolean {
  const expression = glob
    .replace(/[^\w*?-]/g, '\\$&')
    .replaceAll('*', '.*')
    .replaceAll('?', '.');
  return new RegExp(`^${expression}$`).test(label);
}
