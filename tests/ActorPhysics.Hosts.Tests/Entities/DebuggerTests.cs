using ActorPhysics.Akka.Testing;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Overload;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Entities.Http.Overload;
using ActorPhysics.Entities.Overload;
using ActorPhysics.Entities.Types;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Hosts.Tests.Entities;

[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class DebuggerTests : IDisposable
{
    private static readonly TimeSpan Instant = TimeSpan.FromMilliseconds(10);

    public DebuggerTests() => Debugging.Override = true;

    public void Dispose() => Debugging.Override = null;

    /// <summary>A handler's limit is no setting, so this takes 30 seconds without using the CPU.</summary>
    [Fact]
    public async Task No_work_fails_whose_handler_stands_for_longer_than_all_limits()
    {
        using var gate = new ManualResetEventSlim();
        int stopped = 0;
        Run stop = Wallet.Hook(() =>
        {
            Interlocked.Increment(ref stopped);
            gate.Wait(Eventually.Patience);
        });
        await using var service = new OneNodeService("memory", (effects, services) => effects
            .SetPolicy("$entity", new() { Timeout = Instant })
            .SetPolicy("card", new() { Timeout = Instant })
            .AddService<Charge, Receipt>("card", async (_, key, cancellation) =>
            {
                await services.GetRequiredService<EntityClient>().Get<Wallet>("function").AskAsync(stop, key, cancellation);
                return new Receipt("ok");
            }));
        await service.App.StartAsync();
        await service.Entities.Get<Wallet>("sender").AskAsync(new Pass("message", [stop.Hook]));
        await service.Entities.Get<Wallet>("sender").AskAsync(new Pay("visa"));
        EntityClient entities = service.Entities.WithTimeout(Instant);
        EntityClient remote = EntityClient.Remote(entities.Caller.Client);

        Task work = Task.WhenAll(
            entities.Get<Wallet>("call").AskAsync(stop),
            entities.Get<Wallet>("call").AskAsync(new Add(1)),
            Task.Run(() => entities.TransactAsync(transaction => transaction.Get<Wallet>("transaction").AskAsync(stop))),
            remote.TransactAsync(transaction => transaction.Get("wallet", "remote").AskAsync(stop)),
            service.App.Services.WaitForOwedWorkAsync(timeout: Instant));
        await HostCluster.UntilAsync(() => Task.FromResult(stopped >= 5));

        // They stand until a later handler, which began without a debugger, has reached its limit.
        Debugging.Override = false;
        await EntityCluster.FailsAsync(EntityFailure.HandlerFailed, () => service.Entities.Get<Wallet>("control").AskAsync(stop));
        Debugging.Override = true;
        gate.Set();
        await work.WaitAsync(Eventually.Patience);

        foreach (string id in (string[])["call", "transaction", "remote", "message", "function"])
        {
            Assert.Equal([stop.Hook], (await entities.States<WalletState>().GetAsync(id))!.Notes);
        }
    }

    [Theory]
    [BothHosts]
    public async Task Hours_in_a_handler_outlast_neither_its_receipt_nor_a_session(Host host)
    {
        var clock = new SkippingClock();
        await using HostCluster cluster =
            await new HostCluster(host, 1) { Machines = (_, machines) => machines.AddEntity<Wallet>("wallet"), Clocks = _ => clock }.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1);
        Task TransactAsync(Run run) => entities.TransactAsync(transaction =>
            Task.WhenAll(Enumerable.Range(0, 8).Select(number => transaction.Get<Wallet>($"w{number}").AskAsync(run))));

        // The client sends a call again while it waits, and can then no longer give it a later time.
        var key = ByteString.CopyFromUtf8("wallet/w0");
        Message slow = new Handler(typeof(Run)).Encode(Wallet.Hook(StepWhileOthersCommit));
        var call = new EntityCall { Key = key, Message = slow, Origin = new(), MustRecord = true };
        await entities.Caller.CallAsync(call, entities.Timeout, CancellationToken.None);
        await TransactAsync(new Run("opens the sessions"));
        await TransactAsync(Wallet.Hook(() => clock.Hours = 9));

        Assert.Equal(3, (await entities.States<WalletState>().GetAsync("w0"))!.Notes.Count);

        void StepWhileOthersCommit()
        {
            while (clock.Hours < 7)
            {
                clock.Hours++;
                entities.Caller.AskShardAsync(new() { Key = key, Commit = new() }, entities.Timeout, CancellationToken.None).AsTask().Wait();
            }
        }
    }

    [Fact]
    public async Task A_kill_at_a_breakpoint_finds_no_work_to_blame()
    {
        await using var service = new OneNodeService("standalone", (_, _) => { });
        await service.App.StartAsync();
        ThreadSlots slots = service.Entities.Crashes.Slots!;

        await service.Entities.Get<Wallet>("ann").AskAsync(Wallet.Hook(() => Assert.All(slots.All, slot => Assert.Null(slot.Run))));
    }

    [Fact]
    public Task Admission_does_not_watch_a_request() =>
        new AdmissionMiddleware(
            http => Task.Run(() => Assert.Null(CallWatch.Current), http.RequestAborted),
            new AdmissionGate(Instant, TimeProvider.System))
            .InvokeAsync(new DefaultHttpContext());

    private sealed class SkippingClock : TimeProvider
    {
        public int Hours { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddHours(Hours);

        public override long GetTimestamp() => base.GetTimestamp() + (Hours * 3600 * TimestampFrequency);
    }
}
