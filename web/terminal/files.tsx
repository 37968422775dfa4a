/** Downloads a file or directory from the container, and uploads dropped or selected files. */
import { useSignal } from '@preact/signals';
import { saveFile } from '../logs/save.ts';
import { formatBytes } from '../text/quantity.ts';
import type { Place } from './remote-process.ts';
import { download, upload } from './transfer.ts';

export function Files({ place }: { place: Place }) {
  const path = useSignal('/tmp');
  const state = useSignal('');
  const isBusy = useSignal(false);
  const isOver = useSignal(false);

  async function attempt(work: () => Promise<string>): Promise<void> {
    isBusy.value = true;
    try {
      state.value = await work();
    } catch (error) {
      state.value = `Transfer failed: ${(error as Error).message}`;
    } finally {
      isBusy.value = false;
    }
  }

  const fetchIt = () =>
    attempt(async () => {
      const { name, archive } = await download(place, path.value, (bytes) => {
        state.value = `${formatBytes(bytes)} downloaded`;
      });
      saveFile(name, archive);
      return `${name}, ${formatBytes(archive.size)}`;
    });

  const send = (files: Iterable<File>) =>
    attempt(async () => {
      const sent: string[] = [];
      for (const file of files) {
        await upload(place, path.value, file, (bytes) => {
          state.value = `${file.name}: ${formatBytes(bytes)} of ${formatBytes(file.size)}`;
        });
        sent.push(file.name);
      }
      return `Uploaded ${sent.join(', ')} to ${path.value}`;
    });

  return (
    <section
      class={isOver.value ? 'card files over' : 'card files'}
      aria-label="Files"
      onDragOver={(event) => {
        event.preventDefault();
        isOver.value = true;
      }}
      onDragLeave={() => {
        isOver.value = false;
      }}
      onDrop={(event) => {
        event.preventDefault();
        isOver.value = false;
        void send([...(event.dataTransfer?.files ?? [])]);
      }}
    >
      <h2>Files</h2>
      <div class="toolbar">
        <input
          type="text"
          aria-label="File or directory in the container"
          value={path}
          onInput={(event) => {
            path.value = event.currentTarget.value;
          }}
        />
        <button type="button" disabled={isBusy} onClick={fetchIt}>
          Download as tar
        </button>
        <label class="button">
          Upload to this directory
          <input
            type="file"
            multiple
            disabled={isBusy}
            onChange={(event) => {
              const { files } = event.currentTarget;
              void send([...(files ?? [])]);
            }}
          />
        </label>
        <span class="muted">or drop files here</span>
      </div>
      <p role="status">{state}</p>
    </section>
  );
}
