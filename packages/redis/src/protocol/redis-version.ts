/** Clients look at this version to see which commands there are. A backend may report another. */
export const VERSION = '7.2.4';
