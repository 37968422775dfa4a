/** Reads which of the host's CPUs share a core, a socket and a NUMA node. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseCpuList } from '../../lib/cpu-list.ts';

/** One hardware thread. */
export interface Cpu {
  readonly id: number;
  /** The lowest id among the threads of its core. */
  readonly core: number;
  readonly socket: number;
  readonly numaNode: number;
}

/** Returns the online CPUs, sorted by ID. @throws Error when the kernel does not list them */
export async function readTopology(root = '/sys/devices/system/cpu'): Promise<Cpu[]> {
  const online = parseCpuList(await readFile(join(root, 'online'), 'utf8'));
  return Promise.all(online.map((id) => readCpu(join(root, `cpu${id}`), id)));
}

/** Reads one CPU's topology. Some virtual machines expose none; each CPU then counts as a separate core on socket 0. */
async function readCpu(folder: string, id: number): Promise<Cpu> {
  const read = (name: string, fallback: number) =>
    readFile(join(folder, 'topology', name), 'utf8').catch(() => String(fallback));
  const node = (await readdir(folder).catch(() => [])).find((name) => /^node\d+$/.test(name));
  return {
    id,
    core: parseCpuList(await read('thread_siblings_list', id))[0]!,
    socket: Number(await read('physical_package_id', 0)),
    numaNode: Number(node?.slice('node'.length) ?? 0),
  };
}
