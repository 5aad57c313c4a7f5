#!/usr/bin/env node
// Wrong: it changes the payload.
import { on } from './node.mjs';

on('echo', ({ echo }) => ({ echo: echo.toLowerCase() }));
