using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.FanOuts;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>Runs the real handlers of the process <c>loan/a</c> on a <see cref="TestShard"/>.</summary>
public abstract class LoanHarness
{
    private protected const ulong HourMs = 3_600_000;

    private protected EntityTypes Build { get; set; } = BuildOf(typeof(Loans.Loan));

    private protected LogLines Log { get; } = [];

    private protected static EntityTypes BuildOf(Type loan)
    {
        var types = new EntityTypes();
        types.Add(loan, "loan");
        return types;
    }

    private protected Message Encode(object message) => Build.Require("loan").HandlerOf(message).Encode(message);

    private protected void Send(TestShard shard, params object[] messages) =>
        shard.Commit("bank/a", TestShard.Sending(messages.Select(each => new Send(TestShard.Message("loan/a")) { Message = Encode(each) })));

    /// <summary>Handles all timers and messages after each pause. The calls stay pending.</summary>
    private protected async Task RunAsync(TestShard shard, params ulong[] pausesMs)
    {
        shard.Paused = PausedQueues.All.With(OwedQueues.Timers, isPaused: false);
        foreach (ulong pause in pausesMs)
        {
            for (shard.Wait(pause); shard.Plan() is [_, ..] attempts; shard.Wait(0))
            {
                foreach (Attempt attempt in attempts)
                {
                    await DeliverAsync(shard, attempt);
                }
            }
        }
    }

    private protected async Task DeliverAsync(TestShard shard, Attempt attempt)
    {
        Origin origin = shard.OriginOf(attempt);
        if (origin.TimerToken != 0 || ReceiptTable.Find(shard.Machine.Tables, attempt.Item.Call.Key.Span, origin.Receipt.Span) is null)
        {
            await HandleAsync(shard, attempt.Item.Call, origin, attempt.Item.Id);
        }

        shard.End(attempt, AttemptResult.Done());
    }

    private protected async Task HandleAsync(TestShard shard, EntityCall call, Origin origin, ByteString? id = null)
    {
        EntityType type = Build.Find(call.Key.Span)!;
        EntityRow row = shard.Machine.Tables.RowOf(call.Key.Span);
        bool isOfRelease05 = shard.State.MachineVersion < EntityVersions.Release06;
        var source = new WorkSource(HasIds: !isOfRelease05, origin, id);
        WaitEnds ends = StepsFeature.Read(shard.Machine.Tables, call.Key);
        ends.RewoundAt = RewindsFeature.RewoundAt(shard.Machine.Tables, PausedQueues.None, call.Key.Span);
        var services = new HandlerServices(Application: null, TimeProvider.System)
        {
            Cause = origin.TimerToken == 0 ? HandlerCause.Message : HandlerCause.Timer,
            Source = source,
            WaitEnds = ends,
            Flows = new FlowHost(Log),
        };
        var now = DateTimeOffset.FromUnixTimeMilliseconds((long)shard.Now);
        EntityItems items = EntityItems.Of(row, read => Task.FromResult(ItemRows.Read(shard.Machine.Tables, call.Key.Span, read)));
        var stored = new StoredState(row.State, Items: items);
        (Outcome outcome, _) = await type.RunAsync(type.IdOf(call.Key), stored, call.Message, services, now: now);
        outcome.Origin = origin;
        outcome.NextDue = call.Schedule is null ? 0 : Calendar.FindNext(call.Schedule, shard.Now);
        outcome.FitTo(shard.State.MachineVersion, row.State);
        if (isOfRelease05)
        {
            Release05.Write(outcome);
        }

        var commit = new Commit { ExpectedVersion = row.Version, Version = row.Version + 1, Outcomes = { outcome } };
        Assert.Equal(Verdict.Done, shard.Apply(new EntityRequest { Key = call.Key, Commit = commit }));
    }
}
