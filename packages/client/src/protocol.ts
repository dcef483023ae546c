/** The entry point `@dle/client/protocol`. */
export * from '@dle/protocol';
