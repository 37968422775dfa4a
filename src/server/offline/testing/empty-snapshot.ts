import { StoreStateMachine } from '../../../store/store-state-machine.ts';

/** Yields the smallest snapshot that a valid backup can contain. */
export async function* emptySnapshot(): AsyncGenerator<Uint8Array> {
  yield* new StoreStateMachine().snapshot();
}
