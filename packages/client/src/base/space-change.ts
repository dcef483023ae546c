/** A change of a key in a namespace or in a live map. */
export type SpaceChange<Value> = { readonly key: string; readonly revision: number } & (
  | { readonly type: 'put'; readonly value: Value }
  | { readonly type: 'del'; readonly value: undefined }
);
