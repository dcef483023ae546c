import type { CellView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from './button';
import { cellText } from './bytes';
import { sizeText } from './format';
import { load } from './node';
import { Trouble } from './trouble';

interface DownloadProps {
  /** The request for all bytes. */
  readonly path: string;
  /** The name of the file. */
  readonly name: string;
}

/** Downloads with a request. A plain link could not prove the login to another node. */
export function Download({ path, name }: DownloadProps): JSX.Element {
  const [problem, setProblem] = useState<Error>();
  const download = async (): Promise<void> => {
    const link = document.createElement('a');
    link.href = URL.createObjectURL(await load(path));
    link.download = name;
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  };
  return (
    <>
      <Button act={() => download().then(() => setProblem(undefined), setProblem)}>Download</Button>
      <Trouble problem={problem} />
    </>
  );
}

/** Shows a member or a job. If it is cut off, it says so, and offers all of it. */
export function Cell({ cell, ...whole }: DownloadProps & { readonly cell: CellView }): JSX.Element {
  const shown = cell.start.length / 2;
  return (
    <>
      {cellText(cell)}
      {shown < cell.bytes && (
        <span class="row quiet">
          The first {sizeText(shown)} of {sizeText(cell.bytes)}. <Download {...whole} />
        </span>
      )}
    </>
  );
}
