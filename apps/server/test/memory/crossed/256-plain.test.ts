import { describeLoads } from './suite.js';

// Without a limit for garbage, these loads kill a node.
describeLoads(256, false, [
  '100,1,large replies,fast,redis,follower',
  '100,1,large replies,gone,native,leader',
  '4000,256,large requests,fast,redis,leader',
]);
