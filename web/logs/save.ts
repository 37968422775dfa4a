/** Makes the browser download a file. */
export function saveFile(name: string, content: Blob): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  // Release the blob after a minute, which gives the browser time to read it.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
