import type { PackJob } from '../image/pack-layer.ts';

/** The requests to the process that handles the files of a build, which it processes in order. */
export type FileJob =
  /** More of an archive has been written: it will probably be opened. */
  | { readonly kind: 'arrive'; readonly path: string }
  /**
   * Opens a tree under a name; `archive` is the tar archive of a context, `disk` a directory that nobody
   * writes to.
   */
  | {
      readonly kind: 'open';
      readonly tree: string;
      readonly from: 'archive' | 'disk';
      readonly path: string;
      readonly hidden?: readonly string[];
    }
  | { readonly kind: 'close'; readonly tree: string }
  /** A digest of the sources: if it is equal, copying them gives the same files. */
  | ({ readonly kind: 'digest' } & Sources)
  /** The same from the stamps of the files in a listed context; '' if one of them has no stamp. */
  | ({ readonly kind: 'stamps' } & Sources)
  /** The paths of a listing that copying these sources would read, as `packFolder` takes them. */
  | {
      readonly kind: 'paths';
      readonly tree: string;
      readonly reads: readonly { readonly path: string; readonly parents: boolean }[];
    }
  | ({ readonly kind: 'copy' } & Sources & CopyPlace)
  | {
      readonly kind: 'folder';
      readonly root: string;
      readonly path: string;
      readonly owner: string;
      readonly isEmptyBase: boolean;
      readonly modifiedSeconds: number | null;
    }
  /** A part of a tree for a mount: a file or the contents of a directory. */
  | ({ readonly kind: 'pack'; readonly layer: string } & PackJob)
  /** Makes everything written to the file system of the path durable. */
  | { readonly kind: 'sync'; readonly path: string }
  /** The size of all files below a path in bytes. */
  | { readonly kind: 'measure'; readonly path: string }
  /** Reads a small text file, such as a Dockerfile. */
  | { readonly kind: 'read'; readonly tree: string; readonly path: string }
  | { readonly kind: 'extract'; readonly tree: string; readonly path: string; readonly target: string };

export type Sources = {
  readonly items: readonly FileItem[];
  readonly parents: boolean;
  readonly exclude: readonly string[];
};

export type FileItem =
  | { readonly kind: 'tree'; readonly tree: string; readonly path: string; readonly unpack: boolean }
  | { readonly kind: 'text'; readonly name: string; readonly text: string }
  /** A file on the host that was downloaded from a URL. */
  | {
      readonly kind: 'file';
      readonly path: string;
      readonly name: string;
      readonly modifiedSeconds: number;
      readonly unpack: boolean;
    };

export type CopyPlace = {
  /** A mounted file system that only this process writes to, unless `isLive`. */
  readonly root: string;
  readonly isLive?: boolean;
  /** The root is the empty directory of a new layer; `below` has the files of the layers below it. */
  readonly newLayer?: { readonly id: string; readonly below: string } | undefined;
  readonly target: string;
  /** The value of `--chown`; '' if it is missing. */
  readonly owner: string;
  readonly mode: string | null;
  /** There are no layers below, so there are no user names. */
  readonly isEmptyBase: boolean;
  readonly modifiedSeconds: number | null;
};

export type FileResult = {
  readonly digest: string;
  readonly text: string | null;
  readonly paths: readonly string[];
  readonly hasChanged: boolean;
  readonly isFolder: boolean;
  readonly entries: number;
  readonly sizeBytes: number;
};
