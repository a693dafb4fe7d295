using System.Collections.Concurrent;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Event;

namespace ActorPhysics.Hosts.Tests.Entities.Actors;

/// <summary>
/// An entity's actor behaves as an ordinary one. Each spec runs on both, so the ordinary one is the reference.
/// </summary>
[Collection(nameof(SharedClusters))]
public sealed class ActorSpecs(SharedClusters clusters) : IDisposable
{
    private const int Deposits = 200;

    private readonly string _id = $"actor-{Guid.NewGuid():n}";
    private readonly ManualResetEventSlim _release = new();
    private readonly TaskCompletionSource _isBusy = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public enum Kind
    {
        Ordinary,
        OneEntity,
        AllEntities,
    }

    public static TheoryData<Kind> Kinds => [Kind.Ordinary, Kind.OneEntity, Kind.AllEntities];

    public static TheoryData<Kind> KindsInRegions => [Kind.Ordinary, Kind.OneEntity];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Messages_are_handled_and_answered_in_the_order_of_their_arrival(Kind kind)
    {
        ActorSystem system = await SystemAsync();
        IActorRef wallet = system.ActorOf(PropsOf(kind, system, _id));
        var replies = new ConcurrentQueue<object>();
        IActorRef sender = system.ActorOf(Props.Create(() => new Collector(replies)));
        IActorRef forwarder = system.ActorOf(Props.Create(() => new Forwarder(wallet)));
        List<Task<long>> balances = [];

        for (int round = 0; round < Deposits; round++)
        {
            wallet.Tell(To(kind, new Add(1)), ActorRefs.NoSender);
            wallet.Tell(To(kind, new Add(-1_000_000)), sender);
            wallet.Tell(To(kind, new IdempotentRequest($"deposit-{round}", new Add(1))), sender);
            balances.Add(wallet.Ask<long>(To(kind, new Add(0)), Eventually.Patience));
        }

        long[] expected = [.. Enumerable.Range(1, Deposits).Select(round => 2L * round)];
        Assert.Equal(expected, await Task.WhenAll(balances));
        Assert.Equal(expected[^1], await forwarder.Ask<long>(To(kind, new Add(0)), Eventually.Patience));
        await HostCluster.UntilAsync(() => Task.FromResult(replies.Count == 2 * Deposits));
        Assert.Equal(
            expected.SelectMany(cents => new[] { "not enough money", $"{cents}" }),
            replies.Select(reply => reply is Status.Failure failure ? failure.Cause.Message : $"{reply}"));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_poison_pill_waits_for_the_earlier_messages_and_later_ones_are_dead_letters(Kind kind)
    {
        ActorSystem system = await SystemAsync();
        IActorRef wallet = system.ActorOf(PropsOf(kind, system, _id));
        ConcurrentQueue<object> dead = DeadLettersOf(system);
        object late = To(kind, new Add(1000));
        await FillAsync(wallet, message => To(kind, message));

        Task<bool> stopped = wallet.GracefulStop(Eventually.Patience);
        wallet.Tell(late);
        _release.Set();

        Assert.True(await stopped);
        Assert.Equal(Deposits, await StoredCentsAsync(kind));
        await HostCluster.UntilAsync(() => Task.FromResult(CountOf(dead, late) == 1));
    }

    [Fact]
    public async Task A_mailbox_that_would_lose_messages_at_a_stop_is_refused()
    {
        ActorSystem system = await SystemAsync();
        Props props = PropsOf(Kind.OneEntity, system, _id).WithMailbox("akka.actor.default-mailbox");

        Exception refusal = Assert.ThrowsAny<Exception>(() => system.ActorOf(props));

        Assert.Contains("OrderedMailbox", refusal.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task The_messages_that_a_sudden_stop_leaves_are_dead_letters(Kind kind)
    {
        ActorSystem system = await SystemAsync();
        IActorRef wallet = system.ActorOf(PropsOf(kind, system, _id));
        ConcurrentQueue<object> dead = DeadLettersOf(system);
        object deposit = await FillAsync(wallet, message => To(kind, message));

        // ActorSystem.Stop would only ask the guardian, and race with the release.
        ((IInternalActorRef)wallet).Stop();
        if (kind != Kind.Ordinary)
        {
            // Its handler runs elsewhere, so the stop does not wait for that.
            await wallet.WatchAsync().WaitAsync(Eventually.Patience);
        }

        _release.Set();

        await HostCluster.UntilAsync(() => Task.FromResult(CountOf(dead, deposit) == Deposits));
        Assert.Equal(0, await StoredCentsAsync(kind));
    }

    [Theory]
    [MemberData(nameof(KindsInRegions))]
    public async Task The_order_holds_through_a_passivation(Kind kind)
    {
        (ActorSystem system, IActorRef region, _) = await StartRegionsAsync(kind);
        IActorRef first = await FindInAsync(region, system);
        await FillAsync(region, InEnvelope);

        IActorRef shard = await system.ActorSelection(first.Path.Parent).ResolveOne(Eventually.Patience);
        shard.Tell(new Passivate(PoisonPill.Instance), first);
        Task<long> balance = region.Ask<long>(InEnvelope(new Add(0)), Eventually.Patience);
        _release.Set();

        Assert.Equal(Deposits, await balance);
        Assert.NotEqual(first, await FindInAsync(region, system));
    }

    [Theory]
    [MemberData(nameof(KindsInRegions))]
    public async Task The_order_holds_when_the_shard_moves_to_another_member(Kind kind)
    {
        (_, IActorRef leaving, IActorRef staying) = await StartRegionsAsync(kind);
        await FillAsync(leaving, InEnvelope);

        leaving.Tell(GracefulShutdown.Instance);
        _release.Set();
        await leaving.WatchAsync().WaitAsync(Eventually.Patience);

        Assert.Equal(Deposits, await staying.Ask<long>(InEnvelope(new Add(0)), Eventually.Patience));
    }

    [Fact]
    public async Task A_message_that_fails_without_a_sender_is_logged_and_is_a_dead_letter()
    {
        HostCluster cluster = await clusters.OfAsync(Host.Akka);
        ActorSystem system = cluster.SystemOf(1);
        IActorRef wallet = system.ActorOf(PropsOf(Kind.OneEntity, system, _id));
        ConcurrentQueue<object> dead = DeadLettersOf(system);
        object[] failing = [new Add(-1), new Receipt("unknown"), new Tangle()];

        Array.ForEach(failing, message => wallet.Tell(message, ActorRefs.NoSender));

        Assert.Equal(1, await wallet.Ask<long>(new Add(1), Eventually.Patience));
        await HostCluster.UntilAsync(() => Task.FromResult(failing.All(message => CountOf(dead, message) == 1)));
        await HostCluster.UntilAsync(() => Task.FromResult(
            cluster.Transcript.Any(line => line.Contains($"'{_id}' did not confirm Add", StringComparison.Ordinal))));
    }

    [Fact]
    public async Task A_busy_entity_does_not_hold_up_the_others_of_its_actor()
    {
        ActorSystem system = await SystemAsync();
        IActorRef wallets = system.ActorOf(PropsOf(Kind.AllEntities, system, _id));

        await FillAsync(wallets, InEnvelope);

        Assert.Equal(7, await wallets.Ask<long>(new ShardingEnvelope($"{_id}-other", new Add(7)), Eventually.Patience));
    }

    public void Dispose() => _release.Set();

    private static Props PropsOf(Kind kind, ActorSystem system, string id) => kind == Kind.Ordinary
        ? Props.Create(() => new OrdinaryWallet(id))
        : system.GetActorPhysics().EntityProps<Wallet>(kind == Kind.OneEntity ? id : null);

    private static ConcurrentQueue<object> DeadLettersOf(ActorSystem system)
    {
        var letters = new ConcurrentQueue<object>();
        system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new Collector(letters))), typeof(DeadLetter));
        return letters;
    }

    private static int CountOf(ConcurrentQueue<object> dead, object message) =>
        dead.Cast<DeadLetter>().Count(letter => ReferenceEquals(letter.Message, message));

    private async Task<ActorSystem> SystemAsync() => (await clusters.OfAsync(Host.Akka)).SystemOf(1);

    private object InEnvelope(object message) => new ShardingEnvelope(_id, message);

    private object To(Kind kind, object message) => kind == Kind.AllEntities ? InEnvelope(message) : message;

    /// <summary>Keeps the wallet busy until it is released, and sends the deposits behind that.</summary>
    /// <returns>The message of each deposit.</returns>
    private async Task<object> FillAsync(IActorRef receiver, Func<object, object> address)
    {
        receiver.Tell(address(Wallet.Hook(() =>
        {
            _isBusy.TrySetResult();
            _release.Wait();
        })));
        await _isBusy.Task.WaitAsync(Eventually.Patience);
        object deposit = address(new Add(1));
        for (int count = 0; count < Deposits; count++)
        {
            receiver.Tell(deposit);
        }

        return deposit;
    }

    private async Task<long> StoredCentsAsync(Kind kind) => kind == Kind.Ordinary
        ? OrdinaryWallet.Cents.GetValueOrDefault(_id)
        : (await (await clusters.EntitiesAsync(Host.Akka)).States<WalletState>().GetAsync(_id))?.Cents ?? 0;

    /// <returns>The member and the region that have the wallet, and another region.</returns>
    private async Task<(ActorSystem System, IActorRef Region, IActorRef Other)> StartRegionsAsync(Kind kind)
    {
        ActorSystem[] systems = [.. Enumerable.Range(1, 3).Select((await clusters.OfAsync(Host.Akka)).SystemOf)];
        IActorRef[] regions = await Task.WhenAll(systems.Select(system => ClusterSharding.Get(system).StartAsync(
            _id, id => PropsOf(kind, system, id), ClusterShardingSettings.Create(system),
            HashCodeMessageExtractor.Create(1, _ => null))));
        await Task.WhenAll(regions.Select(region => region.Ask<long>(InEnvelope(new Add(0)), Eventually.Patience)));
        CurrentShardRegionState[] states = await Task.WhenAll(
            regions.Select(
                region => region.Ask<CurrentShardRegionState>(GetShardRegionState.Instance, Eventually.Patience)));
        int home = Array.FindIndex(states, state => state.Shards.Count > 0);
        return (systems[home], regions[home], regions[(home + 1) % regions.Length]);
    }

    private async Task<IActorRef> FindInAsync(IActorRef region, ActorSystem system)
    {
        await region.Ask<long>(InEnvelope(new Add(0)), Eventually.Patience);
        return await system.ActorSelection(region.Path / "0" / _id).ResolveOne(Eventually.Patience);
    }

    /// <summary>It keeps its state outside, as a persistent actor does.</summary>
    private sealed class OrdinaryWallet(string id) : UntypedActor
    {
        public static ConcurrentDictionary<string, long> Cents { get; } = [];

        protected override void OnReceive(object message)
        {
            object request = message is IdempotentRequest keyed ? keyed.Request : message;
            if (request is Run run)
            {
                Wallet.Hooks[run.Hook]();
                return;
            }

            long cents = Cents.GetValueOrDefault(id) + ((Add)request).Cents;
            Sender.Tell(cents < 0 ? new Status.Failure(new RefusedException("not enough money")) : Cents[id] = cents);
        }
    }

    private sealed class Collector(ConcurrentQueue<object> messages) : UntypedActor
    {
        protected override void OnReceive(object message) => messages.Enqueue(message);
    }

    private sealed class Forwarder(IActorRef target) : UntypedActor
    {
        protected override void OnReceive(object message) => target.Forward(message);
    }
}
