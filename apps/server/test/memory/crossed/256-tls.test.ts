// @module-tag release

import { describeLoads } from './suite.js';

describeLoads(256, true);
