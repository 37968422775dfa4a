import { StoreStateMachine } from '../../../store/store-state-machine.ts';

/** Yields the snapshot of an empty store. */
export async function* emptySnapshot(): AsyncGenerator<Uint8Array> {
  yield* new StoreStateMachine().snapshot();
}
