/** Readers of /proc: the machine's memory and processes, and the traffic of a network namespace. */
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { InterfaceStats } from './summary.ts';

export interface MachineMemory {
  readonly totalBytes: number;
  readonly usageBytes: number;
  readonly workingSetBytes: number;
  readonly availableBytes: number;
  readonly rssBytes: number;
}

export async function readMachineMemory(): Promise<MachineMemory> {
  return parseMeminfo(await readFile('/proc/meminfo', 'utf8'));
}

export async function readMachineSwap(): Promise<{ swapUsageBytes: number; swapAvailableBytes: number }> {
  const text = await readFile('/proc/meminfo', 'utf8');
  const swapAvailableBytes = meminfoBytes(text, 'SwapFree');
  return { swapUsageBytes: meminfoBytes(text, 'SwapTotal') - swapAvailableBytes, swapAvailableBytes };
}

function meminfoBytes(text: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0) * 1024;
}

export function parseMeminfo(text: string): MachineMemory {
  const bytes = (name: string) => meminfoBytes(text, name);
  const totalBytes = bytes('MemTotal');
  const usageBytes = totalBytes - bytes('MemFree');
  const workingSetBytes = Math.max(0, usageBytes - bytes('Inactive\\(file\\)'));
  return {
    totalBytes,
    usageBytes,
    workingSetBytes,
    availableBytes: bytes('MemAvailable'),
    rssBytes: bytes('AnonPages'),
  };
}

/** Returns the host's number of processes and threads, and their limit. */
export async function readProcesses(): Promise<{ current: number; max: number }> {
  const [loadavg, pidMax, threadsMax] = await Promise.all([
    readFile('/proc/loadavg', 'utf8'),
    readFile('/proc/sys/kernel/pid_max', 'utf8'),
    readFile('/proc/sys/kernel/threads-max', 'utf8'),
  ]);
  const current = Number(loadavg.split(' ')[3]?.split('/')[1] ?? 0);
  return { current, max: Math.min(Number(pidMax), Number(threadsMax)) };
}

/**
 * Returns the interfaces in a process's network namespace (`self` for the agent's), without the loopback. Empty if they
 * cannot be read, for example because the process has exited.
 */
export async function readInterfaces(pid: number | 'self'): Promise<InterfaceStats[]> {
  return parseNetDev(await readFile(`/proc/${pid}/net/dev`, 'utf8').catch(() => ''));
}

const deviceNames = new Map<string, string>();

/** Maps device numbers to a name, such as `8:0` to `/dev/sda`. A device without a name keeps its numbers. */
export function deviceName(device: string): string {
  let name = deviceNames.get(device);
  if (name === undefined) {
    name = device;
    try {
      const found = /^DEVNAME=(.+)$/m.exec(readFileSync(`/sys/dev/block/${device}/uevent`, 'utf8'))?.[1];
      if (found !== undefined) name = `/dev/${found}`;
    } catch {
      // The device has no entry in sysfs.
    }
    deviceNames.set(device, name);
  }
  return name;
}

/** Parses /proc/net/dev, and omits the loopback interface. */
export function parseNetDev(text: string): InterfaceStats[] {
  return text.split('\n').flatMap((line) => {
    const [, name, rest] = /^\s*([^:\s]+):\s*(.*)$/.exec(line) ?? [];
    if (name === undefined || rest === undefined || name === 'lo') return [];
    const fields = rest.trim().split(/\s+/).map(Number);
    const [rxBytes = 0, rxPackets = 0, rxErrors = 0, rxDropped = 0, , , , , ...sent] = fields;
    const [txBytes = 0, txPackets = 0, txErrors = 0, txDropped = 0] = sent;
    return [{ name, rxBytes, rxErrors, txBytes, txErrors, rxPackets, rxDropped, txPackets, txDropped }];
  });
}
