/** The command line of `trimast bench availability`. */
import { parseArgs } from 'node:util';

const leaderFaults = ['kill', 'freeze', 'power-off'] as const;

export type LeaderFault = (typeof leaderFaults)[number];

export interface Settings {
  readonly fsyncMs: number;
  readonly roundTripMs: number;
  readonly faults: readonly LeaderFault[];
  readonly rounds: number;
  readonly steadyMinutes: number;
}

export function readSettings(): Settings {
  const { values } = parseArgs({
    options: {
      fsync: { type: 'string', default: '1' },
      rtt: { type: 'string', default: '0' },
      faults: { type: 'string', default: 'kill,freeze' },
      rounds: { type: 'string', default: '3' },
      steady: { type: 'string', default: '0' },
    },
  });
  const number = (name: keyof typeof values) => {
    if (!/^\d+(\.\d+)?$/.test(values[name]))
      throw new Error(`--${name} must be a non-negative number, not "${values[name]}"`);
    return Number(values[name]);
  };
  const faults = values.faults.split(',').map((name) => {
    const fault = leaderFaults.find((one) => one === name);
    if (!fault) throw new Error(`--faults lists the unknown fault "${name}": choose from ${leaderFaults.join(', ')}`);
    return fault;
  });
  return {
    fsyncMs: number('fsync'),
    roundTripMs: number('rtt'),
    faults,
    rounds: number('rounds'),
    steadyMinutes: number('steady'),
  };
}
