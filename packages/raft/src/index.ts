export { DleError, type DleErrorCode, isDleError } from '@dle/common';
export { DEFAULT_CORE_OPTIONS } from './core/core-options.js';
export { parseMessage } from './core/message-validation.js';
export type { ProgressState } from './core/progress.js';
export { RaftCore, type RaftCoreComponents } from './core/raft-core.js';
export type { CoreStatus, PeerStatus } from './core/status.js';
export type {
  AppendRequest,
  AppendResponse,
  ChangeRefusal,
  Configuration,
  CoreEffect,
  CoreOptions,
  EntryBatch,
  Event,
  Heartbeat,
  HeartbeatResponse,
  IndexedConfiguration,
  LogBase,
  MembershipChange,
  Message,
  NodeId,
  PreVoteRequest,
  PreVoteResponse,
  ProposalRefusal,
  ReadIndexRequest,
  ReadIndexResponse,
  ReadLevel,
  ReadRefusal,
  RecoveredState,
  Role,
  TimeoutNow,
  TransferRefusal,
  VoteRequest,
  VoteResponse,
} from './core/types.js';
export type {
  BusyTime,
  LogPort,
  Proposal,
  RaftNodeComponents,
  RoleChange,
  SnapshotTransfer,
  StateMachine,
  Transport,
} from './driver/ports.js';
export { DEFAULT_RAFT_CONFIG, type RaftConfig } from './driver/raft-config.js';
export { RaftNode } from './driver/raft-node.js';
export type { Settle } from './driver/waiting-calls.js';
export { CommandMachine, type CommandMachineOptions, commandProposal } from './log/commands.js';
export { GroupProposal } from './log/group-proposal.js';
export {
  HardState,
  lostDataStates,
} from './log/hard-state.js';
export type { LogProposal } from './log/log-proposal.js';
export { RaftLog, type RaftStore } from './log/raft-log.js';
export type { MemberInfo } from './member/membership.js';
export type {
  RaftMemberOptions,
  ReplicatedState,
  SnapshotContext,
  SnapshotData,
  SurvivorInfo,
} from './member/options.js';
export { type MemberStatus, RaftMember } from './member/raft-member.js';
