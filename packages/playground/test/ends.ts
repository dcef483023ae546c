/**
 * Links to the ends of the stories. They change with the core. Then look at the stories again:
 * their captions must still fit.
 */
export const ENDS = [
  'story=1&event=109&run=cfdaad56',
  'story=2&event=221&run=a9768784',
  'story=3&event=268&run=419f6d3f',
  'story=4&event=117&run=7a871216',
  'story=5&event=143&run=5e5d4a9d',
  'story=6&event=184&run=a0be3e29',
  'story=7&event=109&run=cdc17d31',
  'story=8&event=215&run=a7291f89',
];
