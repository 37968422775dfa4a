/** Defaults for the options of `startMaster` that release faf274d lacked. */
import { type WithOptional, withDefaults } from '../lib/with-defaults.ts';
import { refuseRestart } from './cluster/released-options.ts';
import type { StartOptions } from './master.ts';

type Added = 'disk' | 'onCopy' | 'onReplaced' | 'onRestart' | 'onNextEpoch' | 'onEpochBegun';
export type ReleasedStartOptions = WithOptional<StartOptions, Added>;

/** A master that must not continue calls `onStateLost`, because that callback stops it and keeps its data. */
export function completeStartOptions(options: ReleasedStartOptions): StartOptions {
  const stop = (reason: string) => options.onStateLost(reason);
  return withDefaults(options, {
    disk: '',
    onCopy: stop,
    onReplaced: stop,
    onRestart: refuseRestart,
    onNextEpoch: (epoch: number) => stop(`too few masters have data, so this master must begin epoch ${epoch}`),
    onEpochBegun: (_epoch: number, reason: string) => stop(reason),
  });
}
