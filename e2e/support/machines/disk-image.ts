/**
 * A machine's disk as an ext4 image, on which a power cut loses what was not synced. `boot.sh` mounts the image inside
 * the machine's mount namespace, so the mount and its loop device end with the machine.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, renameSync, truncateSync, writeFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { must, run } from './run.ts';

/** The size of the image, which is a sparse file. */
const imageBytes = 32 * 2 ** 30;
const releaseTimeoutMs = 60_000;

/**
 * A Perl script that simulates the power cut. Arguments: PID DEVICE VOLUME_DEVICE... It closes its standard output when
 * it is ready, and cuts when its standard input ends.
 *
 * EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH drops the page cache and the open journal transaction. It must
 * precede the kill of the machine's first process, because unmounting syncs. Each volume then gets FITHAW, because a
 * frozen volume would outlive the machine and its writers could not be killed. Device numbers are checked on the open
 * descriptors, so that no ioctl can reach a file system of the host.
 */
const cutPower = `
  my ($pid, $device, @volumeDevices) = @ARGV;
  open(my $disk, '<', "/proc/$pid/root/var/lib") or exit;
  (stat $disk)[0] == (stat $device)[6] or die "/var/lib of process $pid is not on $device\\n";
  close STDOUT;
  <STDIN>;
  open(my $mounts, '<', "/proc/$pid/mounts") or exit;
  my @volumes;
  for (<$mounts>) {
    my ($source, $place) = split;
    next unless grep { $_ eq $source } @volumeDevices;
    open(my $volume, '<', "/proc/$pid/root$place") or next;
    push @volumes, $volume if (stat $volume)[0] == (stat $source)[6];
  }
  ioctl($disk, 0x8004587d, my $flags = pack('L', 2)) or die "shut down $device: $!\\n";
  kill 'KILL', $pid;
  ioctl($_, 0xc0045878, 0) for @volumes;`;

export async function makeDiskImage(image: string, content: string): Promise<void> {
  const making = `${image}.new`;
  writeFileSync(making, '');
  truncateSync(making, imageBytes);
  await must('mkfs.ext4', ['-q', '-d', content, '-E', 'lazy_itable_init,lazy_journal_init', making]);
  renameSync(making, image);
}

/**
 * Stops all writes to the image, and kills the machine's first process. The cut is prepared before `moment` is called,
 * and follows as soon as its promise settles.
 */
export async function cutDiskImage(image: string, firstPid: number, moment: () => Promise<unknown>): Promise<void> {
  const [device] = await devicesOf(image);
  if (device === undefined) return void (await moment());
  const perl = spawn('perl', ['-e', cutPower, String(firstPid), device, ...(await devicesOn(device))]);
  // The script exits without reading its input if the machine has already stopped.
  perl.stdin.on('error', () => undefined);
  const ended = Promise.all([once(perl, 'close'), text(perl.stderr)]);
  await text(perl.stdout);
  const cut = moment().finally(() => perl.stdin.end());
  const [[[code], errors]] = await Promise.all([ended, cut.catch(() => undefined)]);
  if (code !== 0) throw new Error(`the power cut of ${image} failed: ${errors}`);
  await cut;
}

/**
 * Detaches the loop devices of the machine's volumes, which keep the image's file system in use. The machine must be
 * off.
 */
export async function releaseDiskImage(image: string): Promise<void> {
  const deadline = performance.now() + releaseTimeoutMs;
  for (let [device] = await devicesOf(image); device !== undefined; [device] = await devicesOf(image)) {
    if (performance.now() > deadline) throw new Error(`${image} is still in use as ${device}`);
    for (const name of await devicesOn(device))
      if ((await devicesOf(image)).includes(device)) await run('losetup', ['--detach', name]);
    await delay(20);
  }
}

async function devicesOf(image: string): Promise<string[]> {
  const names = await must('losetup', ['--associated', image, '--noheadings', '--output', 'NAME']);
  return names.split(/\s+/).filter(Boolean);
}

/** Returns the loop devices whose files are on `device`. */
async function devicesOn(device: string): Promise<string[]> {
  const number = readFileSync(`/sys/block/${device.slice('/dev/'.length)}/dev`, 'utf8').trim();
  const all = await must('losetup', ['--list', '--noheadings', '--output', 'NAME,BACK-MAJ:MIN']);
  const rows = all.split('\n').map((line) => line.trim().split(/\s+/));
  return rows.filter(([, backing]) => backing === number).map(([name]) => name!);
}
