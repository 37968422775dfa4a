/**
 * The network of a machine set: a network namespace with a bridge that every machine connects to. It is isolated from
 * this host and the outside, so any number of sets can use the same addresses.
 */
import { existsSync } from 'node:fs';
import { must, run } from './run.ts';

const prefix = '192.168.50';
/**
 * The namespace's own address. It is the machines' gateway, with no route beyond, and the source address of `client`
 * programs.
 */
export const gateway = `${prefix}.1`;

/** Returns the address of the machine at position `index` in its set, counting from 1. */
export function addressOf(index: number): string {
  return `${prefix}.${10 + index}`;
}

export async function makeNetwork(namespace: string): Promise<void> {
  if (existsSync(`/run/netns/${namespace}`)) return;
  await must('ip', ['netns', 'add', namespace]);
  await must(
    'ip',
    ['-n', namespace, '-batch', '-'],
    [
      'link set lo up',
      'link add lan type bridge',
      `address add ${gateway}/24 dev lan`,
      'link set lan up',
      // Connections to outside addresses fail immediately.
      'route add unreachable default',
    ],
  );
  await must('ip', ['netns', 'exec', namespace, 'sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward']);
}

/**
 * Connects a machine that has just started. First deletes the link from the machine's previous boot, if it still
 * exists.
 */
export async function connectMachine(namespace: string, name: string, index: number, pid: number): Promise<void> {
  await run('ip', ['-n', namespace, 'link', 'delete', name]);
  await must('ip', [
    '-n',
    namespace,
    'link',
    'add',
    name,
    'type',
    'veth',
    'peer',
    'name',
    'eth0',
    'netns',
    String(pid),
  ]);
  await must('ip', ['-n', namespace, 'link', 'set', name, 'master', 'lan', 'up']);
  await must(
    'nsenter',
    [`--net=/proc/${pid}/ns/net`, 'ip', '-batch', '-'],
    [
      'link set lo up',
      `address add ${addressOf(index)}/24 dev eth0`,
      'link set eth0 up',
      `route add default via ${gateway}`,
    ],
  );
}

/** Takes a machine's link down or up. */
export async function setCable(namespace: string, name: string, state: 'up' | 'down'): Promise<void> {
  await must('ip', ['-n', namespace, 'link', 'set', name, state]);
}

export async function removeNetwork(namespace: string): Promise<void> {
  if (existsSync(`/run/netns/${namespace}`)) await must('ip', ['netns', 'delete', namespace]);
}
