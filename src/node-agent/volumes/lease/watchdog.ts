/**
 * Kills pods and unmounts their volumes when the lease expires, even while the agent is paused or dead. It is a
 * separate, lightweight shell process, driven by the files in its directory:
 *
 *     lease       KILL_AT ...     hundredths of a second since boot, including suspend (/proc/uptime)
 *     pods/UID    cgroup PATH     the cgroup whose processes are killed
 *                 mounts PATH     everything below is unmounted; spaces are escaped as in /proc/self/mountinfo
 *     watchdog    PID             the newest watchdog; the others exit
 *
 * It exits when no pods are left, or when the lease has expired and it has found nothing to stop for a minute.
 */
import type { Logger } from '../../../lib/logger.ts';
import { startProgram } from '../../../lib/process/start-program.ts';

const script = `
cd "$1" || exit 0
echo $$ >watchdog.new && mv watchdog.new watchdog || exit 1
kill_all() {
  find "$1" -name cgroup.procs -exec cat {} + | while read -r pid; do
    echo "$pid"
    if [ -e "$1/cgroup.kill" ]; then echo 1 >"$1/cgroup.kill"; return; fi
    if [ "$pid" -gt 1 ]; then kill -9 "$pid"; fi
  done
}
unmount_all() {
  while read -r _ _ _ _ at _; do
    case $at in "$1"/*) echo "$at" ;; esac
  done </proc/self/mountinfo | sort -r | while read -r at; do
    echo "$at"
    timeout 5 umount "$(printf '%b' "$at")"
  done
}
end_all() {
  cat "$@" | while read -r kind path; do [ "$kind" != cgroup ] || kill_all "$path"; done
  cat "$@" | while read -r kind path; do [ "$kind" != mounts ] || unmount_all "$path"; done
}
idle=0
while read -r owner <watchdog && [ "$owner" = $$ ]; do
  set -- pods/*
  [ -e "$1" ] || exit 0
  kill_at=0
  read -r kill_at _ <lease
  IFS=' .' read -r seconds hundredths _ </proc/uptime
  if [ "$seconds$hundredths" -ge "$kill_at" ]; then
    if [ "$(end_all "$@")" ]; then idle=0; else idle=$((idle + 1)); fi
    [ "$idle" -lt 60 ] || exit 0
  else
    idle=0
  fi
  sleep 1
done
`;

/** Starts the watchdog, which outlives this process. `onEnd` is called when it exits, for any reason. */
export function startWatchdog(folder: string, logger: Logger, onEnd: () => void): void {
  const { child } = startProgram('/bin/sh', ['-c', script, 'trimast-volume-watchdog', folder], {
    timeoutMs: { none: 'it must run as long as pods hold the lease' },
    hasOwnGroup: true,
    stdio: 'ignore',
  });
  child.on('error', (error) => {
    logger.error({ err: error }, 'cannot start the volume lease watchdog');
    onEnd();
  });
  child.on('exit', onEnd);
  child.unref();
}
