/** A shell in one of a pod's containers, with file upload and download. */
import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { Target } from '../actions/action.ts';
import { persist } from '../api/persist.ts';
import { containersOf, type Pod, stillness } from '../logs/attempts.ts';
import { CommandLine } from '../parts/command-line.tsx';
import { ContainerChoice } from '../parts/container-choice.tsx';
import { endText } from './end-text.ts';
import { Files } from './files.tsx';
import { openShell, type ShellEnd } from './open-shell.ts';
import type { Place, RemoteProcess } from './remote-process.ts';

export function TerminalPage({ object }: Target) {
  const pod = object as Pod;
  const { name, namespace = '' } = pod.metadata;
  const containers = containersOf(pod);
  const running = containers.filter((container) => stillness(pod, container) === '');
  const chosen = useSignal('');
  // The container stays selected after it exits, so that its output remains visible.
  const container = chosen.value || running[0];
  useEffect(() => {
    if (!chosen.value && container) chosen.value = container;
  }, [container]);
  if (!container) return <p class="empty">{stillness(pod, containers[0] ?? '')}</p>;
  const place = { namespace, pod: name, container };
  return (
    <section class="terminal-page" aria-label="Terminal">
      <ContainerChoice containers={containers} container={container} chosen={chosen} usable={running} />
      <Shell key={container} place={place} />
      <Files place={place} />
    </section>
  );
}

function Shell({ place }: { place: Place }) {
  const parent = useRef<HTMLDivElement>(null);
  const again = useRef<HTMLButtonElement>(null);
  const tries = useSignal(0);
  const state = useSignal<'starting' | 'open' | ShellEnd>('starting');
  const problem = useSignal('');

  useEffect(() => {
    let process: RemoteProcess | undefined;
    let isOver = false;
    let close: (() => void) | undefined;
    state.value = 'starting';
    async function run(): Promise<void> {
      const { openScreen } = await persist(() => import('./screen.ts'));
      if (isOver) return;
      const screen = openScreen(parent.current!, {
        onInput: (bytes) => void process?.write(bytes),
        onResize: (columns, rows) => void process?.resize(columns, rows),
        onLeave: () => again.current?.focus(),
      });
      close = screen.close;
      screen.focus();
      const end = await openShell({
        ...place,
        onOutput: (bytes) => {
          state.value = 'open';
          screen.write(bytes);
        },
        onProcess: (next) => {
          process = next;
          void next.resize(screen.columns, screen.rows);
        },
      });
      if (!isOver) state.value = end;
    }
    run().catch((error: Error) => {
      problem.value = `The terminal could not be loaded: ${error.message}`;
    });
    return () => {
      isOver = true;
      process?.close();
      close?.();
    };
  }, [tries.value]);

  const end = state.value;
  const isOpen = end === 'open';
  const text = problem.value || (end === 'starting' ? 'Connecting…' : isOpen ? 'Connected' : endText(end));
  return (
    <>
      <div class="toolbar">
        <p class={isOpen ? 'state live' : 'state'} role="status">
          {text}
        </p>
        <span class="muted">Shift Esc leaves the terminal</span>
        <button type="button" ref={again} onClick={() => tries.value++}>
          {isOpen || end === 'starting' ? 'Restart shell' : 'Reconnect'}
        </button>
      </div>
      {end === 'no shell' && <CommandLine text={debugCommand(place)} />}
      <div class="screen" ref={parent} />
    </>
  );
}

/** The debug container sees the target container's processes, and its files under `/proc/1/root`. */
function debugCommand({ namespace, pod, container }: Place): string {
  return `kubectl debug -it ${pod} -n ${namespace} --image=busybox --target=${container} -- sh`;
}
