/** The frames around the content of every page. */
import type { ComponentChildren, VNode } from 'preact';

interface BannerProps {
  /** The class that gives it its colour, like `pass`. */
  readonly tone: string;
  readonly word: string;
  readonly headline: string;
  readonly children: ComponentChildren;
}

/** The outcome, at the top of a page. */
export function Banner({ tone, word, headline, children }: BannerProps): VNode {
  return (
    <section class={`outcome ${tone}`} aria-label="Outcome">
      <p class="word">{word}</p>
      <h1>{headline}</h1>
      {children}
    </section>
  );
}

export function Chips({ label, items }: { readonly label: string; readonly items: readonly string[] }): VNode {
  return (
    <ul class="chips" aria-label={label}>
      {items.map((item) => (
        <li key={item}>{item}</li>
      ))}
    </ul>
  );
}

interface PanelProps {
  readonly id: string;
  readonly title: ComponentChildren;
  /** The content scrolls sideways if it does not fit. */
  readonly isWide?: boolean;
  /** Only the heading and the summary are shown until the reader unfolds the section. */
  readonly isFolded?: boolean;
  readonly summary?: string;
  readonly children: ComponentChildren;
}

/** A section with a heading. */
export function Panel({ id, title, isWide = false, isFolded = false, summary, children }: PanelProps): VNode {
  const heading = <h2 id={id}>{title}</h2>;
  const content = <div class={isWide ? 'panel wide' : 'panel'}>{children}</div>;
  return (
    <section aria-labelledby={id}>
      {isFolded ? (
        <details class="folded">
          <summary>
            {heading} {summary}
          </summary>
          {content}
        </details>
      ) : (
        [heading, content]
      )}
    </section>
  );
}

/** Unfolds the element and scrolls to it. The focus follows, so that the keyboard continues from there. */
export function goTo(id: string): void {
  const element = document.getElementById(id);
  if (element === null) return;
  element.closest('details')?.setAttribute('open', '');
  element.tabIndex = -1;
  element.focus({ preventScroll: true });
  element.scrollIntoView();
}
