// @module-tag long

import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { PeerCertificate } from '@dle/net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CLIENT_PURPOSE, SERVER_PURPOSE } from '../../src/base/security/certificates.js';
import { isTrusted } from '../../src/base/security/trust.js';
import { type CertificateOptions, Certificates } from '../../src/testing/certificates.js';

const AUTHORITY = 'basicConstraints=critical,CA:true';

let root: string;
let files: Certificates;

beforeAll(() => {
  root = mkdtempSync(`${tmpdir()}/dle-trust-`);
  files = new Certificates(root);
  files.authority('ca', 'authority');
  files.authority('same-name', 'authority');
  files.authority('other');
});
afterAll(() => rmSync(root, { recursive: true }));

const certificate = (name: string): X509Certificate =>
  new X509Certificate(readFileSync(files.path(`${name}.crt`)));

/** Makes a chain, the highest certificate first, and returns whether it is trusted. */
function isChainTrusted(
  chain: readonly CertificateOptions[],
  purpose: string = SERVER_PURPOSE,
): boolean {
  let by = 'ca';
  let shown: PeerCertificate | undefined;
  for (const [at, options] of chain.entries()) {
    const name = `link${at}`;
    files.make(name, { by, purposes: 'serverAuth', ...options });
    const { raw, fingerprint256 } = certificate(name);
    shown = { raw, fingerprint256, ...(shown && { issuerCertificate: shown }) };
    by = name;
  }
  const authorities = ['other', 'same-name', 'ca'].map(certificate);
  return isTrusted(shown!, authorities, purpose);
}

const middle = { extensions: AUTHORITY };

it.each<[string, readonly CertificateOptions[]]>([
  ['of an authority', [{}]],
  ['with usual extensions', [{ extensions: 'keyUsage=critical,digitalSignature' }]],
  ['below another authority', [{ extensions: `${AUTHORITY},pathlen:0` }, {}]],
  ['below two authorities', [{ extensions: `${AUTHORITY},pathlen:1` }, middle, {}]],
])('a certificate %s is trusted', (_, chain) => {
  expect(isChainTrusted(chain)).toBe(true);
});

it.each<[string, readonly CertificateOptions[]]>([
  ['that has expired', [{ days: 0 }]],
  ['for clients', [{ purposes: 'clientAuth' }]],
  ['of an unknown authority', [{ by: 'stranger' }]],
  ['that must not sign', [{ extensions: 'keyUsage=critical,keyEncipherment' }]],
  ['with a damaged rule', [{ extensions: 'keyUsage=DER:0500' }]],
  ['with an unknown rule', [{ extensions: '1.2.3.4=critical,ASN1:NULL' }]],
  ['below an expired authority', [{ ...middle, days: 0 }, {}]],
  ['below an authority for clients', [{ ...middle, purposes: 'clientAuth' }, {}]],
  ['below a certificate that is no authority', [{}, {}]],
  ['below too many authorities', [{ extensions: `${AUTHORITY},pathlen:0` }, middle, {}]],
  [
    'below an authority for some names',
    [{ extensions: `${AUTHORITY}\nnameConstraints=permitted;DNS:elsewhere` }, {}],
  ],
])('a certificate %s is not trusted', (_, chain) => {
  files.authority('stranger', 'authority');
  expect(isChainTrusted(chain)).toBe(false);
});

it('a certificate for clients is trusted as such', () => {
  expect(isChainTrusted([{ purposes: 'clientAuth' }], CLIENT_PURPOSE)).toBe(true);
  expect(isChainTrusted([{ purposes: 'serverAuth' }], CLIENT_PURPOSE)).toBe(false);
});
