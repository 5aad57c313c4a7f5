/** Starts a page: reads the data that is embedded in it and shows it, or shows a message if this is not possible. */
export async function startPage<T extends { readonly format: number }>(options: {
  readonly decode: (bytes: Uint8Array) => T;
  readonly show: (data: T, root: HTMLElement) => void;
  /** The command that builds the page again. */
  readonly command: string;
}): Promise<void> {
  const root = document.getElementById('report');
  if (root === null) return;
  try {
    const style = document.createElement('style');
    style.textContent = new TextDecoder().decode(await readPacked('style'));
    document.head.append(style);
    const data = options.decode(await readPacked('data'));
    if (data.format !== 1) throw new Error(`its data has format ${String(data.format)}, this page reads 1`);
    root.textContent = '';
    options.show(data, root);
    window.addEventListener('beforeprint', unfold);
  } catch (error) {
    root.textContent = `This page cannot be shown: ${error instanceof Error ? error.message : String(error)}. It may be incomplete; build it again with "${options.command}".`;
    root.className = 'waiting';
    throw error;
  }
}

/** Opens all sections, findings and faults before printing, because nothing can be unfolded on paper. */
function unfold(): void {
  for (const details of document.querySelectorAll('details:is(.folded, .more-tests, .finding, .findings, .fault-group)'))
    details.setAttribute('open', '');
}

/** Decodes a part that is embedded in the page (Base64, gzip) and removes its text from the document. */
async function readPacked(id: 'data' | 'style'): Promise<Uint8Array> {
  const element = document.getElementById(id);
  if (!(element instanceof HTMLTemplateElement)) throw new Error(`the ${id} is missing`);
  if (typeof DecompressionStream === 'undefined')
    throw new Error('this browser has no DecompressionStream (Chrome 80, Firefox 113, Safari 16.4 or newer is needed)');
  const packed = decodeBase64((element.content.textContent ?? '').trim());
  element.remove();
  const stream = new Blob([packed]).stream().pipeThrough(new DecompressionStream('gzip'));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

function decodeBase64(base64: string): Uint8Array<ArrayBuffer> {
  const binary = atob(base64);
  const bytes = new Uint8Array(binary.length);
  for (let i = 0; i < binary.length; i += 1) bytes[i] = binary.charCodeAt(i);
  return bytes;
}
