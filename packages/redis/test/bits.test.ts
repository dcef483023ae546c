import { BIT_COMMANDS } from '../src/testing/random-bits.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('bits', BIT_COMMANDS);
