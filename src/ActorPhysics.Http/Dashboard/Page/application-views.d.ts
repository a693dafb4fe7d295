// The JSON of ../Application/ApplicationViews.cs.
interface Listing<Row> { rows: Row[]; note: string | null }
interface EntityName { type: string; id: string }

interface ApplicationView {
  countedNodes: number;
  gaps: string[];
  stepSeconds: number;
  total: CallSummary;
  steps: CallFigures[];
  requests: RequestRow[];
  busiest: Listing<BusyRow>;
  destinations: Listing<QueueRow>;
  running: Listing<RunningRow>;
  deadLetters: Listing<DeadLetterRow>;
  consumers: ConsumerRow[];
  setAside: SetAsideRow[];
  deliveries: DeliveryRow[];
  failedRequests: CauseRow[];
}
interface DeliveryRow { destination: string; done: number; refused: number; postponed: number; failures: CauseRow[] }
interface CauseRow { cause: string; count: number; idleSeconds: number }
interface CallFigures {
  done: number;
  refused: number;
  failed: number;
  conflicts: number;
  medianMs: number | null;
  p99Ms: number | null;
  largestStateBytes: number | null;
}
interface CallSummary { rate: number; figures: CallFigures }
interface RequestRow { type: string; request: string; summary: CallSummary; calls: number[] }
interface BusyRow { entity: EntityName; calls: number }
interface RunningRow {
  owner: EntityName;
  destination: string;
  request: string;
  node: string;
  isNodeSilent: boolean;
  attempt: number;
  ageSeconds: number;
}
interface DeadLetterRow { id: string; owner: EntityName | null; queue: string; attempts: number; givenUpAtMs: number; reason: string }
interface SetAsideRow { entity: EntityName; description: string }

interface ConsumerRow {
  type: string;
  name: string;
  kind: string;
  lagSeconds: number;
  hasFailed: boolean;
  isStalled: boolean;
  error: string;
  stuckAt: StuckEvent | null;
}
interface StuckEvent { entity: EntityName; number: number }

interface SearchView { rows: FoundRow[]; next: string | null; report: ReportView | null }
interface ReportView { steps: Listing<StepRow>; processes: Listing<WaitingRow>; failures: Listing<FailingRow>; paused: Listing<EntityName> }
interface StepRow { step: string; count: number; hasMore: boolean }
interface WaitingRow { entity: EntityName; step: string; sinceMs: number }
interface FailingRow { entity: EntityName; reason: string; attempts: number; sinceMs: number; isGivenUp: boolean }
interface FoundRow {
  entity: EntityName;
  step: StepView | null;
  preview: string;
  stateBytes: number;
  changedAtMs: number;
}
interface StepView { name: string; sinceMs: number; overdueAtMs: number | null; hasEnded: boolean }
interface ChildrenView { rows: ChildRow[]; hasMore: boolean; next: string | null }
interface ChildRow { entity: EntityName; step: StepView | null; absence: string | null }

interface EntityView {
  group: string;
  state: StateView | null;
  isPaused: boolean;
  parent: EntityName | null;
  children: ChildrenView;
  timers: Listing<TimerView>;
  pending: Listing<PendingRow>;
  running: Listing<RunningRow>;
  deadLetters: Listing<DeadLetterRow>;
  events: EventView[];
  hasOlderEvents: boolean;
}
interface StateView {
  step: StepView | null;
  json: string;
  version: string;
  bytes: number;
  changedAtMs: number;
  collections: CollectionSize[];
}
interface CollectionSize { name: string; isList: boolean; count: number }
interface TimerView { name: string; request: string; dueAtMs: number; periodMs: number; cron: string | null; isFired: boolean; isDead: boolean }
interface PendingRow {
  queue: string;
  receiver: EntityName | null;
  request: string;
  sinceMs: number;
  attempts: number;
  lastFailure: string | null;
  waitsForLimit: boolean;
}
interface EventView { number: number; name: string; atMs: number; json: string }
