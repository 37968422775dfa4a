/** Adds the mirror as the first host of a containerd `hosts.toml`. Pure. */

export interface MirrorHost {
  readonly url: string;
  readonly authorization: string;
  /** Whether containerd also uses the mirror to resolve tags. */
  readonly resolves: boolean;
}

/**
 * `text` is the operator's file, or empty. A file that defines `host` in a way that cannot be extended with tables is
 * returned unchanged.
 */
export function withMirror(text: string, { url, authorization, resolves }: MirrorHost): string {
  if (/^\s*(?:host\s*[.=]|["']host["'])/m.test(text)) return text;
  const block = `[host.${JSON.stringify(url)}]
  capabilities = ${JSON.stringify(resolves ? ['pull', 'resolve'] : ['pull'])}
  dial_timeout = "1s"
[host.${JSON.stringify(url)}.header]
  Authorization = [${JSON.stringify(authorization)}]
`;
  // Insert before the first host table: tables must follow the top-level keys, and containerd tries hosts in file
  // order.
  const first = /^[ \t]*\[[ \t]*host[ \t]*[.\]]/m.exec(text)?.index ?? text.length;
  const before = text.slice(0, first);
  return `${before}${before === '' || before.endsWith('\n') ? '' : '\n'}${block}${text.slice(first)}`;
}

/**
 * Builds a `hosts.toml` for a registry that has only certificates in Docker's layout: `*.crt` for CAs, and `NAME.cert`
 * and `NAME.key` for the client.
 */
export function fromCertificates(files: readonly string[]): string {
  const authorities = files.filter((name) => name.endsWith('.crt'));
  const clients = files
    .filter((name) => name.endsWith('.cert'))
    .map((name) => {
      const key = name.replace(/cert$/, 'key');
      return files.includes(key) ? [name, key] : name;
    });
  const line = (field: string, values: unknown[]) =>
    values.length === 0 ? '' : `${field} = ${JSON.stringify(values)}\n`;
  return line('ca', authorities) + line('client', clients);
}

/**
 * Builds a `hosts.toml` for a registry with its own CA. containerd 1.6 requires a host entry, and tries `server` again
 * after all hosts.
 */
export function hostsFile(url: string, caFile: string): string {
  const [server, ca] = [url, caFile].map((text) => JSON.stringify(text));
  return `server = ${server}\nca = ${ca}\n\n[host.${server}]\n  ca = ${ca}\n`;
}
