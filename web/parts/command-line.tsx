import { useSignal } from '@preact/signals';

/** Shows a shell command with a copy button. */
export function CommandLine({ text }: { text: string }) {
  const isCopied = useSignal(false);
  return (
    <div class="command-line">
      <code>{text}</code>
      <button
        type="button"
        onClick={async () => {
          await navigator.clipboard.writeText(text);
          isCopied.value = true;
        }}
      >
        {isCopied.value ? 'Copied' : 'Copy'}
      </button>
    </div>
  );
}
