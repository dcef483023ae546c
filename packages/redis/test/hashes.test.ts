import { HASH_COMMANDS } from '../src/testing/random-hashes.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('hashes', HASH_COMMANDS);
