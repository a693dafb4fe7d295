// The JSON of ../Views.cs.
/// <reference path="application-views.d.ts" />
interface ClusterView {
  nodes: NodeRow[];
  groups: GroupRow[];
  causalSpaces: CausalRow[];
  findings: FindingRow[];
  checked: string[];
  entities: EntityCounts[] | null;
  consumers: ConsumerLag[];
  archive: ArchiveRow | null;
  rewinds: RewindsRow | null;
  recentFailures: number;
}
interface RewindsRow { open: number; frozen: number }
interface ArchiveRow { restorePoint: string | null; isFailing: boolean }
interface ConsumerLag { space: string; stream: string; consumer: string; events: number }
interface EntityCounts { type: string; entities: number; timers: number; overdueTimers: number }
interface NodeRow {
  name: string;
  configuredName: string;
  address: string;
  software: string | null;
  application: string | null;
  trouble: string | null;
  replicas: number;
  leads: number;
  capacity: CapacityRow | null;
}
interface CapacityRow { storedBytes: number; largestStateBytes: number; diskRoomBytes: number | null; memoryRoomBytes: number | null; quotaReached: string | null }
interface CausalRow { name: string; running: number; members: number; lag: number; writes: number | null; unreachable: string[] }
interface FindingRow { title: string; group: string | null; evidence: string; advice: string }

type GroupState = "ok" | "degraded" | "no leader" | "no quorum";
interface GroupRow {
  id: string;
  name: string;
  state: GroupState;
  space: string | null;
  leader: string | null;
  epoch: number;
  running: number;
  members: number;
  lag: number | null;
  writes: number | null;
  reads: number | null;
  latencyMs: number | null;
  effectsOwed: number | null;
  deadLetters: number | null;
}

interface WaitingView {
  readAtMs: number;
  lost: string[];
  frozen: number;
  destinations: WaitingDestination[];
  matches: number;
  page: number;
  pageSize: number;
  calls: WaitingCallRow[];
}
interface WaitingDestination { name: string; calls: number }
interface WaitingCallRow {
  destination: string;
  entity: string;
  receiver: string | null;
  requestType: string;
  request: string;
  key: string;
  sinceMs: number;
  isReleased: boolean;
}

interface GroupView {
  keys: string | null;
  members: MemberRow[];
  lines: LineView[];
  logNotes: string[];
  entry: EntryView | null;
  effects: EffectRow[];
  effectsNote: string | null;
  queues: QueueRow[];
}
interface MemberRow { node: string; replica: string; role: string; trouble: string | null; boundaries: number[] | null }
interface QueueRow {
  name: string;
  pending: number;
  dead: number;
  ageSeconds: number | null;
  isPaused: boolean;
  awaitsRelease: boolean;
}
interface EffectRow { id: string; destination: string; key: string; emittedAtMs: number; givenUp: string | null }

type Fate = "committed" | "uncommitted" | "pruned" | "unknown";
interface PositionView { epoch: number; index: number }
interface LineView { fate: Fate; fork: PositionView | null; runs: PositionView[]; last: number; holders: string[] }
interface EntryView {
  index: number;
  epoch: number | null;
  fate: Fate | "trimmed" | "absent";
  coordinate: string | null;
  content: string | null;
  holders: string[];
  certificate: CertificateView | null;
}
interface CertificateView {
  frontier: PositionView;
  configEpoch: number;
  leader: string;
  isDurable: boolean;
  acknowledgements: { member: string; held: number }[];
}
