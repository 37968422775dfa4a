/** Captures a node's kernel and CNI state for pods and Services as text lines. Comparing two captures reveals leaks. */
import { execFile } from 'node:child_process';
import { readdir } from 'node:fs/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);
const maxBuffer = 256 * 2 ** 20;

export type NodeState = Readonly<Record<string, readonly string[]>>;

/**
 * `namespace` is the node's network namespace. `ipamDir` holds host-local's address reservations. `isPod` returns
 * whether an address is a pod address.
 */
export async function readNodeState(
  namespace: string,
  ipamDir: string,
  isPod: (address: string) => boolean,
): Promise<NodeState> {
  const lines = async (...command: string[]) => {
    const { stdout } = await run('ip', ['netns', 'exec', namespace, ...command], { maxBuffer });
    return stdout
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => line !== '');
  };
  const both = async (...command: string[]) =>
    (await Promise.all([lines('ip', '-4', ...command), lines('ip', '-6', ...command)])).flat();
  const [rules, links, addresses, routes, neighbours, flows, leases] = await Promise.all([
    lines('nft', '--stateless', 'list', 'ruleset'),
    lines('ip', '-brief', 'link'),
    lines('ip', '-brief', 'address'),
    both('route', 'show', 'table', 'all'),
    lines('ip', 'neigh', 'show', 'nud', 'all'),
    lines('conntrack', '-L'),
    readdir(ipamDir, { recursive: true }),
  ]);
  return {
    rules: elementsApart(rules),
    links: links.map((line) => line.split(/\s+/)[0]!),
    addresses,
    routes,
    neighbours: neighbours.map((line) => line.split(' ')[0]!).filter(isPod),
    // Keeps only the flows whose replies come from a pod. Ignores closed connections, which conntrack keeps for a
    // while.
    flows: flows.filter(
      (line) =>
        !/TIME_WAIT|CLOSE|LAST_ACK/.test(line) &&
        line
          .split(/ src=/)
          .slice(2)
          .some((end) => isPod(end.split(' ')[0]!)),
    ),
    leases: leases.filter((path) => /[.:]\w+$/.test(path) && !path.includes('last_reserved')),
  };
}

/** Returns, for each kind of state, the lines that occur more often in `after` than in `before`. */
export function leftBehind(before: NodeState, after: NodeState): Record<string, string[]> {
  return Object.fromEntries(
    Object.entries(after).map(([what, lines]) => {
      const known = new Map<string, number>();
      for (const line of before[what] ?? []) known.set(line, (known.get(line) ?? 0) + 1);
      const more = lines.filter((line) => {
        const count = known.get(line) ?? 0;
        known.set(line, count - 1);
        return count <= 0;
      });
      return [what, more];
    }),
  );
}

/** Splits nft's output into one line per set or map element, because it prints several elements on one line. */
function elementsApart(lines: readonly string[]): string[] {
  return lines.flatMap((line) =>
    line
      .replace(/^elements = \{ /, '')
      .replace(/ \}$/, '')
      .split(/, (?=\S)/)
      .map((part) => part.replace(/,$/, '')),
  );
}
