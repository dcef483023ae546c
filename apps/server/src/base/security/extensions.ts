/** A part of a certificate in DER format. */
interface Element {
  readonly tag: number;
  readonly content: Uint8Array;
}

/** The parts of a certificate that `X509Certificate` of Node does not expose. */
export interface CertificateDetails {
  /** Object id of the algorithm with which the certificate was signed, as hexadecimal digits. */
  readonly signature: string;
  /** The extensions, by object id as hexadecimal digits. */
  readonly extensions: ReadonlyMap<string, { isCritical: boolean; value: Uint8Array }>;
}

const BOOLEAN = 0x01;
/** The field of a certificate that holds the extensions. */
const EXTENSIONS = 0xa3;

/** Reads a certificate that OpenSSL has already parsed, so its form is valid. */
export function detailsOf(certificate: Uint8Array): CertificateDetails {
  const [body, algorithm] = elementsIn(elementsIn(certificate)[0]!.content);
  const field = elementsIn(body!.content).find(({ tag }) => tag === EXTENSIONS);
  const list = field === undefined ? [] : elementsIn(elementsIn(field.content)[0]!.content);
  const extensions = list.map(({ content }) => {
    const parts = elementsIn(content);
    const isCritical = parts[1]!.tag === BOOLEAN && parts[1]!.content[0] !== 0;
    return [idOf(parts[0]!), { isCritical, value: parts.at(-1)!.content }] as const;
  });
  return {
    signature: idOf(elementsIn(algorithm!.content)[0]!),
    extensions: new Map(extensions),
  };
}

/** Splits the content of an element into its parts. */
export function elementsIn(bytes: Uint8Array): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length;) {
    const tag = bytes[at]!;
    let length = bytes[at + 1]!;
    at += 2;
    if (length >= 0x80) {
      const digits = length - 0x80;
      length = bytes.subarray(at, at + digits).reduce((sum, byte) => sum * 256 + byte, 0);
      at += digits;
    }
    elements.push({ tag, content: bytes.subarray(at, at + length) });
    at += length;
  }
  return elements;
}

function idOf({ content }: Element): string {
  return content.toHex();
}
