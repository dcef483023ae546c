import { SET_COMMANDS } from '../src/testing/random-sets.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('sets', SET_COMMANDS);
