import { describeLoads } from './suite.js';

describeLoads(256, false);
