/** Stands in for `src/lib/async/time-slices.ts`. Work takes no simulated time, so slices end at random instead. */
const sliceEndChance = 0.03;

const nextTurn = () => new Promise<void>((resolve) => setImmediate(resolve));

export const backlogsDone = nextTurn;

export class Slices {
  get due(): boolean {
    return Math.random() < sliceEndChance;
  }

  next(): Promise<void> {
    return nextTurn();
  }
}
