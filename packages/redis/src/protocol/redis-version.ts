/** Clients look at this version to see which commands there are. */
export const VERSION = '7.2.4';
