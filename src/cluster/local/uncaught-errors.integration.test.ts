/** Each runtime dies of an uncaught error, beside programs that log the same error and exit on purpose. */
import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { debianPython, hasProgram } from '../../../nodes/test-support/programs.ts';
import { makeFolder } from '../../../test/support/resources.ts';
import { readSourceFile } from './error-handlers.ts';
import { fatalErrorIn, uncaughtErrorIn } from './uncaught-errors.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** Both streams go to one pipe, as those of a node do. */
function outputOf(...command: string[]) {
  const { stdout, status } = spawnSync('sh', ['-c', '"$@" 2>&1', 'sh', ...command], { cwd: folder.path, encoding: 'utf8' });
  const lines = stdout.split('\n').slice(0, -1);
  const readSource = (path: string) => readSourceFile(resolve(folder.path, path));
  return { lines, recentCount: lines.length, exitCode: status ?? expect.fail(stdout), readSource };
}

function expectJudged(command: string[], expected: string | undefined) {
  const output = outputOf(...command);
  expect(output.lines.join('\n')).toMatch(/away/);
  expect(uncaughtErrorIn(output), output.lines.join('\n')).toBe(expected);
}

function expectOfScript(interpreter: string, name: string) {
  return (_: string, source: string, expected: string | undefined) => {
    writeFileSync(join(folder.path, name), `${source}\n`);
    expectJudged([interpreter, name], expected);
  };
}

function compile(name: string, source: string, ...compiler: [string, ...string[]]) {
  writeFileSync(join(folder.path, name), source);
  execFileSync(compiler[0], [...compiler.slice(1), name], { cwd: folder.path, stdio: 'pipe' });
}

type Script = [what: string, source: string, expected: string | undefined];

describe('Node', () => {
  const fields = 'Object.fromEntries(Array.from({ length: 60 }, (_, i) => ["field" + i, i]))';
  const child = `require('node:child_process').spawnSync(process.execPath, ['-e', 'throw new Error("away")'], { stdio: 'inherit' })`;
  it.each<Script>([
    ['throws', 'setTimeout(() => { throw new Error("away"); })', 'certain'],
    ['rejects', 'Promise.reject(new Error("away"))', 'certain'],
    ['throws a text', 'throw "away"', 'certain'],
    ['throws an error with many fields', `throw Object.assign(new Error("away"), ${fields})`, 'certain'],
    ['emits an error', 'new (require("node:events"))().emit("error", new Error("away"))', 'certain'],
    ['throws in its last handler', 'process.on("uncaughtException", (error) => error.cause.away); throw new Error()', 'certain'],
    ['throws under a wrapper', `${child}; console.error("the script has failed"); process.exit(1)`, 'certain'],
    ['logs the error', 'console.error(new TypeError("away")); process.exit(1)', undefined],
    ['exits in its last handler', 'process.on("uncaughtException", (e) => { console.error(e); process.exit(1); }); away()', undefined],
  ])('%s', expectOfScript(process.execPath, 'program.cjs'));

  it.each<Script>([
    ['throws', `throw Object.assign(new Error("away"), { code: 1 })`, 'certain'],
    ['rejects', 'Promise.reject(new Error("away"))', 'certain'],
    [
      'logs the error of a file that it cannot parse',
      'try { new (require("node:vm").Script)("away away"); } catch (e) { console.error(e); process.exit(1); }',
      undefined,
    ],
  ])('%s, and leaves out its version as before Node 17', (_, source, expected) => {
    expectJudged([process.execPath, '--no-extra-info-on-fatal-exception', '-e', source], expected);
  });

  it('has outlived the error of a child if it writes more, and exits much later', () => {
    const output = outputOf(process.execPath, '-e', `${child}; console.error("giving up"); process.exit(1)`);
    expect(uncaughtErrorIn({ ...output, recentCount: 1 })).toBeUndefined();
  });
});

describe.skipIf(!hasProgram(debianPython))('Python', () => {
  const head = 'import asyncio, atexit, logging, sys, threading, traceback\ndef ask(text="away"): raise OSError(text)\n';
  const handler = (...body: string[]) => `def main():\n try: ask()\n except OSError:\n  ${body.join('\n  ')}\nmain()`;
  const guarded = (classes: string, body: string) =>
    `if __name__ == "__main__":\n try:\n# The service.\n  ask()\n\n except ${classes}:\n  ${body}\n  sys.exit(1)`;
  const print = 'traceback.print_exc()';
  const asking = (statement: string) => `import http.client, urllib.request\ndef ask(): ${statement}\n`;
  const raising = (name: string) => `def ask(): raise ${name}("away")\n`;
  const library = `import multiprocessing\n${raising('multiprocessing.TimeoutError')}`;
  const hidden = 'Fatal = (ValueError, OSError)\n';
  const chained = 'def ask():\n try: int("")\n except ValueError: raise OSError("away")\n';
  const group = 'async def task(): ask()\nasync def main():\n async with asyncio.TaskGroup() as group: group.create_task(task())\n';
  const scripts: Script[] = [
    ['raises', 'ask()', 'certain'],
    ['raises in a handler', handler('None.cause'), 'certain'],
    ['logs the error, and raises it again', 'try: ask()\nexcept OSError:\n logging.exception("failed")\n raise', 'certain'],
    ['raises an error with details', 'ask("away\\n\\tIs it running?\\n\\n(Background: see the manual)")', 'certain'],
    ['raises in a group of tasks', `${group}asyncio.run(main())`, 'certain'],
    ['raises in its last thread', 'threading.Thread(target=ask).start()', 'certain'],
    ['logs the error', handler('logging.exception("giving up")', 'sys.exit(1)'), undefined],
    ['exits with a message', handler('sys.exit("OSError: away")'), undefined],
    ['prints the error at the top level, and exits with 3', 'try: ask()\nexcept OSError:\n traceback.print_exc()\n sys.exit(3)', undefined],
    ['outlives a thread', 'thread = threading.Thread(target=ask)\nthread.start()\nthread.join()\nsys.exit(1)', undefined],
    ['raises, and a hook says more', 'atexit.register(print, "closing")\nask()', 'certain'],
    ['logs any error at the top level', guarded('Exception as error', 'logging.exception("giving up")'), undefined],
    ['prints its class there', guarded('(\n  ValueError,\n  OSError,\n )', 'traceback.print_exc()'), undefined],
    ['prints another name of its class there', guarded('EnvironmentError', 'traceback.print_exc()'), undefined],
    ['prints a built-in base class', raising('BrokenPipeError') + guarded('OSError', 'traceback.print_exc()'), undefined],
    [
      'prints a base class of the library',
      asking('http.client.HTTPConnection("host:away")') + guarded('http.client.HTTPException', print),
      undefined,
    ],
    ['prints a built-in base class of the library', asking('urllib.request.urlopen("away:")') + guarded('OSError', print), undefined],
    ['prints its own base class', `class Gone(KeyError): pass\n${raising('Gone')}${guarded('LookupError', print)}`, undefined],
    ['prints a base class that the source does not show', hidden + guarded('Fatal', print), 'possible'],
    ['logs such a class with its own message', hidden + guarded('Fatal', 'logging.exception("gave up after %d s", 5)'), undefined],
    ['logs it and its cause', `${hidden}${chained}${guarded('Fatal', 'logging.exception("gave up for good")')}`, undefined],
    ['raises past a handler that would log', guarded('ValueError', 'logging.exception("bad setting")'), 'possible'],
    [
      'raises past a handler whose message others write',
      `print("bad setting", flush=True)\n${guarded('ValueError', 'logging.exception("bad setting")')}`,
      'possible',
    ],
    [
      'raises past a class with a built-in name',
      `class ConnectionError(Exception): pass\n${raising('BrokenPipeError')}${guarded('ConnectionError', 'pass')}`,
      'certain',
    ],
    ['raises past the built-in class of the same name', library + guarded('TimeoutError', print), 'possible'],
    ['prints that class of the library', library + guarded('multiprocessing.TimeoutError', print), undefined],
    ['prints it by an imported name', `from multiprocessing import TimeoutError\n${library}${guarded('TimeoutError', print)}`, undefined],
    ['prints it after importing all names', `from multiprocessing import *\n${library}${guarded('TimeoutError', print)}`, undefined],
    [
      'prints it by an assigned name',
      `${library}TimeoutError = multiprocessing.TimeoutError\n${guarded('TimeoutError', print)}`,
      undefined,
    ],
    ['raises past a handler that prints no traceback', guarded('ValueError', 'print("bad setting")'), 'certain'],
    ['raises past a handler for Ctrl-C', guarded('KeyboardInterrupt', 'traceback.print_exc()'), 'certain'],
    ['raises in a handler at the top level', guarded('Exception as error', 'logging.exception(error.code)'), 'certain'],
    ['raises after a statement with a handler', 'try: pass\nexcept Exception: traceback.print_exc()\nask()', 'certain'],
  ];
  it.each(scripts.map(([what, source, expected]): Script => [what, head + source, expected]))(
    '%s',
    expectOfScript(debianPython, 'program.py'),
  );

  it.each<Script>([
    ['raises', 'ask()', 'certain'],
    ['raises an error with details', 'ask("away\\n\\tIs it running?\\n\\n(Background: see the manual)")', 'certain'],
    ['prints the error, and says more', 'try: ask()\nexcept OSError:\n traceback.print_exc()\n sys.exit("giving up")', 'possible'],
    ['prints it again and again', 'for _ in range(3):\n try: ask()\n except OSError: traceback.print_exc()\nsys.exit(1)', 'possible'],
  ])('%s, and has no source that can be read', (_, source, expected) => expectJudged([debianPython, '-c', head + source], expected));

  it('raises in a module that -m runs', () => {
    writeFileSync(join(folder.path, 'service.py'), `${head}ask()\n`);
    expectJudged([debianPython, '-m', 'service'], 'certain');
  });
});

describe.skipIf(!hasProgram('ruby'))('Ruby', () => {
  const head = 'def ask(text = "away") = raise(IOError, text)\n';
  const guarded = (classes: string, first = '') =>
    `begin\n  ask\nrescue ${classes} => error\n  ${first}\n  warn error.full_message\n  exit 1\nend`;
  const chained = 'def ask = (Integer("") rescue raise IOError, "away")\n';
  const failedThread = 'thread = Thread.new { begin; ask; rescue; ask "again"; end }; Thread.pass while thread.alive?';
  const scripts: Script[] = [
    ['raises', 'ask', 'certain'],
    ['raises in a handler', 'begin; ask; rescue => error; error.cause.code; end', 'certain'],
    ['raises an error of several lines', 'ask "away\\nIs it running?"', 'certain'],
    ['joins a thread that has raised', 'Thread.new { ask }.join', 'certain'],
    ['raises in its last thread', 'thread = Thread.new { ask }; Thread.pass while thread.alive?', 'certain'],
    ['logs the error', 'require "logger"; begin; ask; rescue => error; Logger.new($stderr).fatal(error); exit 1; end', undefined],
    ['prints its frames', 'begin; ask; rescue => error; warn error.inspect, error.backtrace; exit 1; end', undefined],
    ['outlives a thread', 'thread = Thread.new { ask }; Thread.pass while thread.alive?; exit 1', undefined],
    ['raises, and flushes its output afterwards', 'puts "started"; ask', 'certain'],
    ['raises after a thread with a cause', `${failedThread}; ask`, 'certain'],
    ['outlives a thread with a cause', `${failedThread}; abort "giving up"`, undefined],
    ['prints the whole report', 'begin; ask; rescue => error; warn error.full_message; exit 1; end', 'possible'],
    ['prints it in a clause for any error', guarded(''), undefined],
    ['prints it in a clause for its class', guarded('ArgumentError, IOError'), undefined],
    ['prints it in a method', `def work\n  ask\nrescue IOError => error\n  abort error.full_message\nend\nwork`, undefined],
    ['prints it with its cause', `def ask = (Integer("") rescue raise Errno::EPIPE, "away")\n${guarded('SystemCallError')}`, undefined],
    ['prints a base class', `def ask = raise(EOFError, "away")\n${guarded('IOError')}`, 'possible'],
    ['prints it after its own message', `def ask = raise(EOFError, "away")\n${guarded('IOError', 'warn "gave up for good"')}`, undefined],
    ['raises past such a clause', guarded('ArgumentError', 'warn "bad setting"'), 'possible'],
    ['raises what a bare clause does not take', `def ask = raise(NotImplementedError, "away")\n${guarded('')}`, 'possible'],
    ['raises in such a clause', guarded('', 'error.cause.code'), 'possible'],
    ['raises there after it has printed', guarded('', 'warn error.full_message\n  {}.fetch(:file)'), 'possible'],
    ['raises there after it has printed a cause', chained + guarded('', 'warn error.full_message\n  {}.fetch(:file)'), 'possible'],
  ];
  it.each(scripts.map(([what, source, expected]): Script => [what, head + source, expected]))('%s', expectOfScript('ruby', 'program.rb'));
});

describe.skipIf(!hasProgram('go', ['version']))('Go', () => {
  const source = `package main
    import ("log"; "os"; "runtime/debug"; "time")
    func main() {
      switch os.Args[1] {
      case "panics": panic("away")
      case "panics in a goroutine": go func() { panic("away") }(); time.Sleep(time.Hour)
      case "deadlocks": println("away"); select {}
      case "logs the error": log.Fatal("panic: away")
      case "recovers, and exits with 2":
        defer func() { log.Printf("panic: %v\\n%s", recover(), debug.Stack()); os.Exit(2) }()
        panic("away")
      }
    }`;
  beforeAll(() => compile('program.go', source, 'go', 'build', '-o', 'of-go'));

  it.each([
    ['panics', 'certain'],
    ['panics in a goroutine', 'certain'],
    ['deadlocks', 'certain'],
    ['logs the error', undefined],
    ['recovers, and exits with 2', undefined],
  ])('%s', (mode, expected) => expectJudged(['./of-go', mode], expected));

  it('panics under `go run`, which exits with 1', () => expectJudged(['go', 'run', 'program.go', 'panics'], 'certain'));

  it('prints more stacks than are read', () => {
    const output = outputOf('./of-go', 'deadlocks');
    const lines = output.lines.slice(output.lines.findIndex((line) => line.startsWith('goroutine ')));
    expect(uncaughtErrorIn({ ...output, lines })).toBe('certain');
  });
});

describe.skipIf(!hasProgram('rustc'))('Rust', () => {
  const source = `fn main() -> Result<(), String> {
      let ask = || panic!("away");
      match std::env::args().nth(1).unwrap().as_str() {
        "panics" => ask(),
        "unwraps the panic of a thread" => std::thread::spawn(ask).join().unwrap(),
        "panics in its last thread" => drop(std::thread::spawn(ask).join()),
        "outlives a thread" => { drop(std::thread::spawn(ask).join()); std::process::exit(1) }
        _ => return Err("away".into()),
      }
      Ok(())
    }`;
  beforeAll(() => compile('program.rs', source, 'rustc', '-o', 'of-rust'));

  it.each([
    ['panics', 'certain'],
    ['unwraps the panic of a thread', 'certain'],
    ['panics in its last thread', 'certain'],
    ['outlives a thread', undefined],
    ['returns an error', undefined],
  ])('%s', (mode, expected) => expectJudged(['./of-rust', mode], expected));
});

describe.skipIf(!hasProgram('javac'))('Java', () => {
  const source = `class Program {
      static void ask() { throw new IllegalStateException("away", new java.io.IOException("refused")); }
      public static void main(String[] args) throws Exception {
        Thread thread = new Thread(Program::ask);
        switch (args[0]) {
          case "throws, and a hook says more":
            Runtime.getRuntime().addShutdownHook(new Thread(() -> System.out.println("closing")));
          case "throws": ask();
          case "throws in its last thread": thread.start(); return;
          case "outlives a thread": thread.start(); thread.join(); System.exit(1);
          default: try { ask(); } catch (Exception error) { error.printStackTrace(); System.exit(1); }
        }
      }
    }`;
  beforeAll(() => compile('Program.java', source, 'javac'));

  it.each([
    ['throws', 'certain'],
    ['throws, and a hook says more', 'certain'],
    ['throws in its last thread', 'certain'],
    ['outlives a thread', undefined],
    ['prints the stack', undefined],
  ])('%s', (mode, expected) => expectJudged(['java', '-cp', '.', 'Program', mode], expected));
});

describe.skipIf(!hasProgram(debianPython))('a Python program that is asked to stop', () => {
  const withHandler = (handler: string) => `
import asyncio, os, signal
async def main():
    loop = asyncio.get_running_loop()
    server = await asyncio.start_server(lambda reader, writer: None, '127.0.0.1', 0)
    loop.add_signal_handler(signal.SIGTERM, ${handler})
    loop.call_soon(os.kill, os.getpid(), signal.SIGTERM)
    await server.serve_forever()
asyncio.run(main())`;
  const interrupted = 'os.kill(os.getpid(), signal.SIGINT); time.sleep(9)';

  it.each<Script>([
    ['closes its server', withHandler('server.close'), undefined],
    ['stops its loop', withHandler('loop.stop'), undefined],
    ['has no handler', `import os, signal, time\n${interrupted}`, undefined],
    ['fails in its clean-up', `import os, signal, time\ntry:\n    ${interrupted}\nfinally:\n    None.close()`, 'certain'],
  ])('%s', (_, source, expected) => {
    writeFileSync(join(folder.path, 'stops.py'), `${source}\n`);
    const { lines, readSource } = outputOf('sh', '-c', `${debianPython} stops.py; exit 1`);
    expect(lines.join('\n')).toContain('Traceback');
    expect(fatalErrorIn(lines, readSource), lines.join('\n')).toBe(expected);
  });
});
