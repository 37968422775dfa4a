/** All actions, in the order of their buttons. */
import type { Action } from './action.ts';
import { cordon, uncordon } from './cordon.tsx';
import { remove } from './delete.tsx';
import { drain } from './drain.tsx';
import { pause, resume } from './pause.tsx';
import { restart } from './restart.tsx';
import { rollBack } from './roll-back.tsx';
import { runNow } from './run-now.tsx';
import { scale } from './scale.tsx';
import { suspend, unsuspend } from './suspend.tsx';
import { undo } from './undo.tsx';

export const actions: readonly Action[] = [
  scale,
  restart,
  pause,
  resume,
  rollBack,
  runNow,
  suspend,
  unsuspend,
  cordon,
  uncordon,
  drain,
  undo,
  remove,
];
