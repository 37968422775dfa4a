import type { Advice } from './advice.ts';

export function AdviceCard({ title, advice }: { title: string; advice: readonly Advice[] }) {
  return (
    <section class="card">
      <h2>{title}</h2>
      <ul class="conditions">
        {advice.map(({ tone, text, todo }) => (
          <li key={text} class={tone}>
            {text}
            {todo && <p class="muted">{todo}</p>}
          </li>
        ))}
      </ul>
    </section>
  );
}
