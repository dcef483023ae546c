// @module-tag release

import { describeLoads } from './suite.js';

describeLoads(512, false);
