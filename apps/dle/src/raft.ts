export * from '@dle/raft';
