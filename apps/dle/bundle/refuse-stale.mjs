/** The entry points import this file in a clone, and not in the npm package. */
import { refuseStale } from '../../../scripts/bundle-stamp.mjs';

refuseStale(import.meta.url);
