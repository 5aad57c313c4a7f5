/** The script of the pages. They also work without it; with it, the user need not load them again. */
import { hydrate } from 'preact';
import { Command } from '../../report/html/page/index.ts';
import { Live } from './live.tsx';
import { startTable } from './refresh-table.ts';
import './additions.css';

startTable();

const live = document.getElementById('live');
if (live !== null) hydrate(<Live {...JSON.parse(live.dataset['props'] ?? '')} />, live);

const command = document.getElementById('command');
const text = command?.querySelector('code')?.textContent;
if (command !== null && text !== undefined) hydrate(<Command text={text} />, command);
