using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Tests.Copying;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Transactions;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

/// <summary>A restore repeats the later erasures, and names what it cannot repeat.</summary>
public sealed class LaterErasureTests
{
    private const string Person = "t/person";
    private const string Secret = """{"name":"secret"}""";

    private readonly TestShard _shard = TestHandoff.NewShard(group: 1, KeyRange.All);

    private static Outcome Erasure => new() { Deleted = true, Erases = true };

    [Theory]
    [InlineData("plain", "")]
    [InlineData("kept state", Person)]
    [InlineData("own message", Person)]
    [InlineData("earlier change", Person)]
    [InlineData("call", Person)]
    [InlineData("event", Person)]
    [InlineData("earlier release", Person)]
    [InlineData("message", $"t/other {Person}")]
    [InlineData("transaction", $"t/other {Person}")]
    public void What_an_erasure_has_caused_is_named_until_it_is_dropped_even_after_a_second_erasure(string kind, string named)
    {
        TestShard shard = kind == "earlier release" ? new TestShard(EntityVersions.Release05) : _shard;
        shard.Apply(Storing(Person, Secret));
        TestShard later = shard.Restart();
        later.Wait(1000);
        later.Commit(Person, kind switch
        {
            "kept state" => new Outcome { Erases = true },
            "own message" => new Outcome(Erasure) { Sends = { TestShard.Message(Person) } },
            "earlier change" => new Outcome(),
            "call" => new Outcome(Erasure) { Sends = { TestShard.Call("cards") } },
            "event" => new Outcome(Erasure) { Events = { new Message { Name = "Left" } } },
            "message" => new Outcome(Erasure) { Sends = { TestShard.Message("t/other") } },
            "transaction" => new Outcome(Erasure) { ChangedTogether = { ByteString.CopyFromUtf8("t/other") } },
            _ => Erasure,
        });

        shard.Machine.EraseAgain(shard.State, EraseIn(later, Person), taker: default);

        Assert.Empty(StatesIn(shard));
        Tombstone? repeated = Tombstones.Find(shard.Machine.Tables, "t/person"u8);
        Assert.Equal(named != "", UnfinishedErasures.HasNote(shard.Machine.Tables, "t/person"u8, repeated));
        Assert.All(shard.Machine.ReadDead(), note => Assert.Equal(later.Now, note.GivenUpAt.UnixMilliseconds));
        shard = shard.Restore(incarnation: 8);
        shard.Commit(Person, Erasure);
        shard.ChangeDead(DeadLetterAction.ForceRequeue);
        Assert.Equal(named, string.Join(' ', shard.Machine.ReadUnfinishedErasures().Select(each => each.Key).Order(StringComparer.Ordinal)));
        shard.ChangeDead(DeadLetterAction.Drop);
        Assert.Empty(shard.Machine.ReadUnfinishedErasures());
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public void An_undecided_transaction_ends_without_bringing_the_entity_back(bool commits, int effects)
    {
        _shard.Apply(Storing(Person, Secret));
        byte[] erasures = EraseIn(_shard.Restart(), Person);
        var key = SpaceKey.OfText(Person);
        var part = new TransactionPartId(new TransactionId(new LogTime(_shard.Now), 1), new PartNumber(1));
        PartAnchor[] parts = [new("", new GroupId(2), SpaceKey.OfText("t/other")), new("", new GroupId(1), key)];
        EntityRequest commit = Storing(Person, Secret, TestShard.Sending(TestShard.Call("cards")));
        _shard.Apply(CommandKind.Prepare, TransactionCodec.Encode(new PartOrder(part, key, [], [commit.ToByteArray()], [.. parts])));

        _shard.Machine.EraseAgain(_shard.State, erasures, taker: default);
        TestShard restored = _shard.Restore(incarnation: 8);
        var finish = new FinishOrder(part, key, commits, new LogTime(_shard.Now), commits ? default : AbortReason.Wounded, "");
        restored.Apply(CommandKind.Finish, TransactionCodec.Encode(finish));

        Assert.False(restored.State.Transactions!.HasLocks);
        Assert.False(HasSecret(Capture(restored)));
        Assert.Equal(effects, restored.Machine.Erasures.Pending);
        Assert.Equal(effects, restored.Machine.ReadUnfinishedErasures().Count());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Keys_that_have_left_their_shard_are_erased_in_the_next(bool haveArrived)
    {
        string[] people = [.. Enumerable.Range(0, 20).Select(number => $"t/{number}")];
        Array.ForEach(people, person => _shard.Apply(Storing(person, Secret)));
        TestShard later = _shard.Restart();
        Array.ForEach(people, person => later.Commit(person, new Outcome { Erases = true }));
        byte[] erasures = EraseIn(later);
        var split = new TestHandoff(_shard, TestHandoff.NewShard(group: 2, range: null));
        Until(split.Offer);
        Assert.Equal(HandoffRefusal.None, split.Freeze());
        Until(split.CopyPage);
        Assert.Equal(HandoffRefusal.None, haveArrived ? split.CarryParcel() : HandoffRefusal.None);

        Array.ForEach([split.Giver, split.Taker], shard => shard.Machine.EraseAgain(shard.State, erasures, taker: new GroupId(2)));

        Assert.Empty(StatesIn(split.Giver, split.Taker));
        Assert.Equal(people.Length, BackupErasures.ReadUnfinished(BackupOf(split.Giver, split.Taker)).Length);
        split.Giver = split.Giver.Restore(incarnation: 8);
        split.Taker = split.Taker.Restore(incarnation: 8);
        Until(() => haveArrived || split.CopyPage());
        Assert.Equal(HandoffRefusal.None, split.CarryParcel());
        split.Release();
        Assert.Empty(StatesIn(split.Giver, split.Taker));
        Assert.Equal(people.Length, split.Giver.Queue(OwedQueues.Erasures).Dead + split.Taker.Queue(OwedQueues.Erasures).Dead);

        static void Until(Func<bool> step) => Assert.Contains(Enumerable.Range(0, 100), _ => step());
    }

    [Fact]
    public void A_kept_state_waits_until_all_replicas_can_store_it() =>
        Assert.Equal(EntityVersions.Release06, EntityRequests.VersionOf(Storing(Person, "{}", new Outcome { Erases = true })));

    [Fact]
    public void A_large_kept_state_is_not_stored_as_edits_of_the_erased_one()
    {
        string rest = new('x', 5000);
        _shard.Apply(Storing(Person, $$"""{"name":"secret","rest":"{{rest}}"}"""));
        string kept = $$"""{"name":"","rest":"{{rest}}"}""";

        _shard.Apply(Storing(Person, kept, new Outcome { Erases = true }));

        Assert.False(HasSecret(Capture(_shard)));
        Assert.Equal([kept], StatesIn(_shard));
    }

    [Fact]
    public void A_scrubbed_section_has_nothing_of_an_erasure_that_takes_many_steps()
    {
        _shard.Commit(Person, new Outcome
        {
            Events = { Enumerable.Repeat(new Message { Name = "secret" }, 5000) },
            Timers = { Enumerable.Range(0, 3000).Select(number => TestShard.Timer($"secret {number}", TestShard.Start + 1000)) },
        });
        _shard.Commit(Person, Erasure);
        using var section = new MemoryStream(Capture(_shard));
        using var scrubbed = new MemoryStream();

        BackupErasures.WriteScrubbed(section, scrubbed);

        Assert.Equal((true, false), (HasSecret(section.ToArray()), HasSecret(scrubbed.ToArray())));
    }

    [Theory]
    [InlineData(0, 6, true)]
    [InlineData(0, 8, false)]
    [InlineData(1, 0, false)]
    public void A_message_in_the_week_after_a_restore_is_refused_until_it_is_requeued(
        uint requeues, uint days, bool isRefused)
    {
        ByteString receipt = EffectIds.ReceiptOf(new OwedItem { Id = EffectIds.OfClock(5, ""), ClosedReceipts = requeues });
        var call = new EntityCall { Queued = new Queued { Since = 900 }, Origin = new Origin { Receipt = receipt } };
        var marks = new EntityMarks(AreRead: true, new Tombstone { Time = 500, IsRepeated = true }) { RewoundAt = 800 };
        ulong now = 900 + (days * 86_400_000UL);
        var outcome = new Outcome { State = ByteString.CopyFromUtf8(Secret) };

        Exception? refusal =
            Record.Exception(() => LateMessages.RequireNoReturn(call, marks, exists: false, outcome, now));

        Assert.Equal(isRefused, refusal is RefusedException);
    }

    private static bool HasSecret(byte[] bytes) => bytes.AsSpan().IndexOf("secret"u8) >= 0;

    /// <summary>Returns all erasures of the shard.</summary>
    private static byte[] EraseIn(TestShard later, params string[] entities)
    {
        Array.ForEach(entities, entity => later.Commit(entity, Erasure));
        return BackupErasures.Read(BackupOf(later), after: 0).ToByteArray();
    }

    private static byte[] Capture(TestShard shard)
    {
        using var bytes = new MemoryStream();
        using ReplicatedStateCapture capture = shard.State.Capture(default);
        capture.WriteTo(bytes);
        return bytes.ToArray();
    }

    internal static BackupSections BackupOf(params TestShard[] shards) => new(
        "",
        new BackupManifest("", default, [.. shards.Select(shard => new BackupGroup(shard.State.Applied.Group, "", "", default, default))]),
        group => new MemoryStream(Capture(shards.Single(shard => shard.State.Applied.Group == group))));

    private static List<string> StatesIn(params TestShard[] shards)
    {
        List<string> states = [];
        BackupStates.Read(BackupOf(shards), ByteString.CopyFromUtf8("t/"), entity => states.Add(entity.Row.State.ToStringUtf8()));
        return states;
    }

    private EntityRequest Storing(string entity, string state, Outcome? outcome = null)
    {
        EntityRequest request = _shard.RequestOf(entity, outcome ?? new Outcome());
        request.Commit.Outcomes[0].State = ByteString.CopyFromUtf8(state);
        return request;
    }
}
