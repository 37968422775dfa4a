/**
 * A client's connection to one member. Requests and responses have latency, are lost if the member crashes, and time
 * out.
 */
import type { Life, Member } from '../process/member.ts';
import type { World } from '../world.ts';

/** `refused` means that the call definitely did not start. `unknown` means that no response arrived. */
export type Answer<T> =
  | { readonly type: 'answer'; readonly value: T }
  | { readonly type: 'error'; readonly error: unknown }
  | { readonly type: 'refused' }
  | { readonly type: 'unknown' };

/** Runs `work` in the member's API thread, and calls `answered` exactly once with the outcome. */
export function call<T>(
  world: World,
  member: Member,
  timeoutMs: number,
  work: (life: Life) => Promise<T>,
  answered: (answer: Answer<T>) => void,
): void {
  const { events, prng } = world;
  let ended = false;
  let forget = (): void => undefined;
  const end = (answer: Answer<T>) => {
    if (ended) return;
    ended = true;
    forget();
    world.attempt(() => answered(answer));
  };
  const wayMs = () => prng.integer(0, 2);
  events.at(wayMs(), () => {
    const { life } = member;
    if (!life?.serving) {
      events.at(wayMs(), () => end({ type: 'refused' }));
      return;
    }
    forget = member.onCrash(() => events.at(1, () => end({ type: 'unknown' })));
    events.at(timeoutMs, () => end({ type: 'unknown' }));
    life.api.enter(() => {
      work(life).then(
        (value) => events.at(wayMs(), () => end({ type: 'answer', value })),
        (error: unknown) => events.at(wayMs(), () => end({ type: 'error', error })),
      );
    });
  });
}
