/** A badge next to a title. The leading space keeps its text a separate word for screen readers. */
export function Badge({ text }: { text: string }) {
  return (
    <>
      {' '}
      <span class="badge">{text}</span>
    </>
  );
}
