using Akka.Actor;
using Akka.Persistence;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Plugins;

internal sealed record Recovered(List<object> Events, SnapshotOffer? Snapshot, long Highest);

internal sealed record Rejected(Exception Cause);

/// <summary>One incarnation of a persistent actor, driven from a test. A failed write or recovery throws its cause.</summary>
internal sealed class Entity(IActorRef actor, Recovered recovered)
{
    public Recovered Recovered { get; } = recovered;

    public IActorRef Actor => actor;

    public static async Task<Entity> StartAsync(
        ActorSystem system, string id, Recovery? recovery = null, string plugin = "actorphysics", string? journal = null, Action? onSnapshot = null)
    {
        var done = new TaskCompletionSource<Recovered>(TaskCreationOptions.RunContinuationsAsynchronously);
        IActorRef actor = system.ActorOf(Props.Create<EntityActor>(id, recovery ?? Recovery.Default, journal ?? plugin, plugin, onSnapshot ?? (() => { }), done));
        return new Entity(actor, await done.Task.WaitAsync(CommandLine.Patience));
    }

    /// <summary>Persists the events atomically.</summary>
    public async Task PersistAsync(params object[] events) => Assert.Empty(await TryPersistAsync([events]));

    /// <summary>Persists several atomic writes in one batch, and returns a rejection for each event that was not stored.</summary>
    public Task<List<Rejected>> TryPersistAsync(object[][] writes) => actor.Ask<List<Rejected>>(writes, CommandLine.Patience);

    /// <summary>Calls a method of the actor, and expects this reply from the plugin.</summary>
    public async Task<T> CallAsync<T>(Action<Eventsourced> call) => Assert.IsType<T>(await actor.Ask<object>(call, CommandLine.Patience));

    public async Task<SnapshotMetadata> SaveAsync(object snapshot) => (await CallAsync<SaveSnapshotSuccess>(self => self.SaveSnapshot(snapshot))).Metadata;

    public Task DeleteAsync(long through) => CallAsync<DeleteMessagesSuccess>(self => self.DeleteMessages(through));

    private sealed class EntityActor : ReceivePersistentActor
    {
        private readonly TaskCompletionSource<Recovered> _done;
        private List<Rejected> _rejections = [];
        private IActorRef _caller = ActorRefs.Nobody;

        public EntityActor(string id, Recovery recovery, string journal, string plugin, Action onSnapshot, TaskCompletionSource<Recovered> done)
        {
            (PersistenceId, Recovery, _done) = (id, recovery, done);
            (JournalPluginId, SnapshotPluginId) = ($"akka.persistence.journal.{journal}", $"akka.persistence.snapshot-store.{plugin}");
            List<object> events = [];
            SnapshotOffer? snapshot = null;
            Recover<SnapshotOffer>(offer =>
            {
                snapshot = offer;
                onSnapshot();
            });
            Recover<RecoveryCompleted>(_ => { done.TrySetResult(new Recovered(events, snapshot, LastSequenceNr)); });
            RecoverAny(events.Add);
            Command<object[][]>(writes =>
            {
                (_caller, _rejections) = (Sender, []);
                foreach (object[] write in writes)
                {
                    PersistAll(write, _ => { });
                }

                DeferAsync(_rejections, rejections => _caller.Tell(rejections));
            });
            Command<Action<Eventsourced>>(call =>
            {
                _caller = Sender;
                call(this);
            });
            CommandAny(reply => _caller.Tell(reply));
        }

        public override string PersistenceId { get; }

        public override Recovery Recovery { get; }

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => _rejections.Add(new Rejected(cause));

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _caller.Tell(new Status.Failure(cause));

        protected override void OnRecoveryFailure(Exception reason, object? message = null) => _done.SetException(reason);
    }
}
