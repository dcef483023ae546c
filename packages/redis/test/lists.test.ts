import { LIST_COMMANDS } from '../src/testing/random-lists.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('lists', LIST_COMMANDS);
