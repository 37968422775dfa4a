/** The Trimast logo: a ship with three masts. */
export function Logo() {
  return (
    <svg class="logo" viewBox="0 0 24 24" aria-hidden="true">
      <path d="M7 7v10H2zM13 2v15H8zM21 9v8h-7zM2 19h20l-2 3H4z" />
    </svg>
  );
}
