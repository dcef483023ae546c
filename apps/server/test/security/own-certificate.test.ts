import { readFileSync } from 'node:fs';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { certificateDefect, readCertificates } from '../../src/base/security/certificates.js';
import { Certificates } from '../../src/testing/index.js';

it('a node does not warn about another spelling of the name in its certificate', () => {
  const root = temporaryFolder(onTestFinished);
  const files = new Certificates(root);
  files.authority();
  files.make('node', { names: 'DNS:node1.dle.example,DNS:*.all.example,IP:10.0.0.1' });
  const read = (name: string) => readCertificates(name, readFileSync(files.path(name), 'utf8'));
  const defect = (host: string) => certificateDefect(read('node.crt'), read('ca.crt'), host);
  for (const host of ['node1.dle.example.', 'NODE1.dle.example', 'a.all.example.', '10.0.0.1']) {
    expect(defect(host), host).toBeUndefined();
  }
  expect(defect('node2.dle.example.')).toContain('but not for node2.dle.example.');
});
