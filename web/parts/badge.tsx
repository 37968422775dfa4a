/** The leading space keeps the text a separate word for screen readers. */
export function Badge({ text }: { text: string }) {
  return (
    <>
      {' '}
      <span class="badge">{text}</span>
    </>
  );
}
