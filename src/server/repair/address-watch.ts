/** Logs when the machine lacks the master's address. The master keeps running: it may be reached through NAT. */
import type { Logger } from '../../lib/logger.ts';
import { missingAddressProblem } from '../../lib/net/own-address.ts';
import type { MasterConfig } from '../config.ts';
import { splitAddress } from '../load-config.ts';

const checkIntervalMs = 10_000;

export function masterAddressProblem({ members, memberId }: MasterConfig): string | undefined {
  return missingAddressProblem(splitAddress(members.find(({ id }) => id === memberId)!.raftAddress).host);
}

/** Checks the address now, and then periodically until the process exits. */
export function watchOwnAddress(config: MasterConfig, logger: Logger): void {
  let reported: string | undefined;
  const check = () => {
    const problem = masterAddressProblem(config);
    if (problem === reported) return;
    reported = problem;
    if (problem === undefined) logger.info('this machine has its configured address again');
    else logger.error(problem);
  };
  check();
  setInterval(check, checkIntervalMs).unref();
}
