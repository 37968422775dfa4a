import { StoreStateMachine } from '../../../store/store-state-machine.ts';

/** The smallest content of a valid backup. */
export async function* emptySnapshot(): AsyncGenerator<Uint8Array> {
  yield* new StoreStateMachine().snapshot();
}
