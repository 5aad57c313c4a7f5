/** The records of a text in EDN. Usual maps are translated to JSON, and the others are parsed. */
import { EdnForms, inOrder } from './edn.ts';
import { EdnText, EdnToJson, type SetPlace } from './edn-to-json.ts';
import type { Unit } from './event.ts';
import type { Fields } from './fields.ts';
import { parseEdnRecord } from './jepsen-log.ts';

export class EdnRecords {
  readonly translator: EdnToJson = new EdnToJson();
  readonly splitter: EdnForms = new EdnForms(this.translator);
  private readonly source = new EdnText();

  /** Whether the translator holds this unit, which must be the splitter's latest. */
  translates(unit: Unit): boolean {
    return unit === this.splitter.translated || this.translator.translate(this.source.set(unit.text), 0) === unit.text.length;
  }

  /** The result of `parseEdnRecord`. */
  parse(unit: Unit): Fields | undefined {
    if (!this.translates(unit)) return parseEdnRecord(unit);
    const record = this.translator.record();
    sortSet(record, this.translator.setPlace);
    return record;
  }
}

export function sortSet(record: { value?: unknown }, place: SetPlace): void {
  const items = record.value as unknown[];
  if (place === 'value') record.value = inOrder(items);
  else if (place === 'second') items[1] = inOrder(items[1] as unknown[]);
}
