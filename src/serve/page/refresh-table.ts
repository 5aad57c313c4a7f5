/** The search starts this long after the last keystroke. */
const SEARCH_AFTER_MS = 150;
/** How often the table is loaded again while a run is in progress. */
const REFRESH_MS = 3000;
/** Without a run in progress, the table is loaded only every second time, because a new run may begin. */
const IDLE_TURNS = 2;

/** Searches while the user types, keeps the table up to date, and enables the comparison if exactly two runs are selected. */
export function startTable(): void {
  const form = document.querySelector<HTMLFormElement>('form.search');
  const box = form?.querySelector<HTMLInputElement>('input[type=search]');
  if (form == null || box == null) return;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let requestCount = 0;
  let turn = 0;
  let shown = document.querySelector('#results')?.outerHTML;

  const show = async (address: string): Promise<void> => {
    requestCount += 1;
    const number = requestCount;
    try {
      const response = await fetch(address);
      const fresh = new DOMParser().parseFromString(await response.text(), 'text/html').querySelector('#results');
      const old = document.querySelector('#results');
      // A later request may have been answered first.
      if (!response.ok || fresh === null || old === null || number !== requestCount) return;
      // An unchanged table is not replaced, so that selected text stays selected.
      if (fresh.outerHTML === shown) return;
      shown = fresh.outerHTML;
      const selected = selectedRuns().map(({ value }) => value);
      old.replaceWith(document.adoptNode(fresh));
      for (const item of boxes()) item.checked = selected.includes(item.value);
      refreshCompare();
      announce(document.querySelector('form.runs h2')?.textContent ?? 'No run matches.');
    } catch {
      // The server does not answer. The table stays as it is, and the next keystroke tries again.
    }
  };

  box.addEventListener('input', () => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      const address = new URL(location.href);
      address.searchParams.delete('page');
      if (box.value === '') address.searchParams.delete('q');
      else address.searchParams.set('q', box.value);
      history.replaceState(null, '', address);
      void show(address.href);
    }, SEARCH_AFTER_MS);
  });
  document.addEventListener('change', refreshCompare);
  document.addEventListener('keydown', (event) => {
    const typing = event.target instanceof HTMLInputElement && event.target.type !== 'checkbox';
    if (event.key !== '/' || typing || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    box.focus();
    box.select();
  });
  setInterval(() => {
    const isBusy = document.querySelector<HTMLElement>('#results')?.dataset['running'] === 'yes';
    // The table is not replaced while it has the keyboard focus, because the focus would be lost.
    const inside = document.querySelector('#results')?.contains(document.activeElement) === true;
    turn += 1;
    if ((isBusy || turn % IDLE_TURNS === 0) && !inside && !document.hidden) void show(location.href);
  }, REFRESH_MS);
  refreshCompare();
}

/** Sets the number of runs for screen readers. It changes the text only if the number differs, so that it is not read aloud again. */
function announce(text: string): void {
  const element = document.querySelector('#run-count');
  if (element !== null && element.textContent !== text) element.textContent = text;
}

function refreshCompare(): void {
  const button = document.querySelector<HTMLButtonElement>('button.compare');
  if (button === null) return;
  const count = selectedRuns().length;
  button.disabled = count !== 2;
  button.textContent = count === 0 ? 'Compare two runs' : count === 2 ? 'Compare these two' : `Compare: ${count} of 2 selected`;
}

function selectedRuns(): HTMLInputElement[] {
  return boxes().filter(({ checked }) => checked);
}

function boxes(): HTMLInputElement[] {
  return [...document.querySelectorAll<HTMLInputElement>('input[name=run]')];
}
