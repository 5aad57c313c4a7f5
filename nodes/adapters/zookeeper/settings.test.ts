import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import { votersIn } from './members.ts';
import { defaultConfig, prepareRejoin } from './settings.ts';

const hosts = { n1: '127.0.0.1', n2: '127.0.0.2', n3: '127.0.0.3' };
const twoMembers = 'server.1=127.0.0.1:2888:3888:participant\nserver.2=127.0.0.2:2888:3888:participant;0.0.0.0:2181\n';

it('counts only participants as voters', () => {
  const configuration = `${twoMembers}server.3=127.0.0.3:2888:3888:observer\nversion=1`;
  expect(votersIn(configuration, new Map(Object.entries({ 1: 'n1', 2: 'n2', 3: 'n3' })))).toEqual(['n1', 'n2']);
  expect(votersIn(configuration, new Map([['2', 'east']]))).toEqual(['east', 'server.1']);
});

it('lists a removed server in its own configuration again, with its client port', () => {
  const settings = settingsAtStart('n3', twoMembers);
  expect(settings).toMatch(/clientPort=2181.*server\.1=.*server\.2=.*server\.3=/s);
  expect(settings).not.toContain('dynamicConfigFile');
});

it.each([
  ['a member', 'n2', twoMembers],
  ['a server whose list of members is empty', 'n3', ''],
])('keeps the configuration of %s', (_, node, members) => {
  expect(settingsAtStart(node, members)).toMatch(/^dynamicConfigFile=.*\n$/);
});

function settingsAtStart(node: string, members: string): string {
  const folder = makeFolder();
  onTestFinished(() => folder.remove());
  const file = join(folder.path, 'zoo.cfg');
  writeFileSync(file, `dynamicConfigFile=${file}.dynamic.1\n`);
  writeFileSync(`${file}.dynamic.1`, members);
  prepareRejoin({ node, hosts, dataFolder: folder.path, config: defaultConfig });
  return readFileSync(file, 'utf8');
}
