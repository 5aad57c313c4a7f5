/**
 * Exports of a recorded run for other tools: one file per format, written piece by piece. Exports read only their arguments and know
 * neither the run's folder nor the destination of the file.
 */
import { writeChromeTrace } from './chrome-trace.ts';
import { writeCsv } from './csv.ts';
import type { ExportWriter } from './export-source.ts';
import { writeJepsenEdn } from './jepsen-edn.ts';
import { writeShiviz } from './shiviz.ts';

export type { ExportSource, ExportWindow } from './export-source.ts';

export interface ExportFormat {
  readonly description: string;
  /** Default name of the file. */
  readonly fileName: string;
  /** Matches the beginning of such a file. */
  readonly mark: RegExp;
  /** Whether a part of the run can be exported alone. */
  readonly takesWindow: boolean;
  readonly write: ExportWriter;
}

export const exportFormats: Readonly<Record<string, ExportFormat>> = {
  'chrome-trace': {
    description: 'for Perfetto: clients, faults, nodes, messages on one time axis',
    fileName: 'trace.chrome.json',
    mark: /^\{"displayTimeUnit":/,
    takesWindow: true,
    write: writeChromeTrace,
  },
  shiviz: {
    description: 'for ShiViz: what nodes did, with vector clocks',
    fileName: 'shiviz.log',
    mark: /^\(\?<atMs>/,
    takesWindow: true,
    write: writeShiviz,
  },
  // No window: a checker needs the whole history.
  'jepsen-edn': {
    description: 'the history as Jepsen writes it',
    fileName: 'history.edn',
    mark: /^; .*: workload /,
    takesWindow: false,
    write: writeJepsenEdn,
  },
  csv: { description: 'a line for each operation', fileName: 'operations.csv', mark: /^invoke_index,/, takesWindow: true, write: writeCsv },
};
