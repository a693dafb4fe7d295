using System.Text;
using System.Text.RegularExpressions;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.Rewinds;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Captures;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace ActorPhysics.Entities.Tests;

/// <summary>Holds each table to what its feature says of it. The rows are told apart by their bytes, and not by the machine's own code.</summary>
public sealed partial class FeatureTests
{
    // Every piece of the person's data has the form "secret-word!". The neighbour lies before the point of the split.
    private const string Person = "t/person";
    private const string Neighbour = "t/alone";

    // It lies in an entity's row, and is no part of its state.
    private const string ReplyInRow = "secret-call!";

    private static readonly string LargeState = $$"""{"name":"secret-name!","padding":"{{new string('a', 3000)}}","count":0}""";

    // These have rows only in the middle of a large job, or under an earlier version of the machine.
    private static readonly EntityTable[] Transient =
    [
        EntityTable.Erasures, EntityTable.ErasedInFeed, EntityTable.AwaitedAnswers, EntityTable.TimerCancellations,
        EntityTable.ArrivingTimers, EntityTable.Replacements, EntityTable.StepRequests,
    ];

    private static readonly Table[] Tables = [.. Feature.All.SelectMany(feature => feature.Tables)];

    // A gate belongs to no person. CallLimitTests checks how it moves, and that it leaves nothing behind.
    private static readonly Table[] Moving = Array.FindAll(Tables, table => table is { MovesWithEntity: true, Id: not EntityTable.Gates });

    private readonly TestShard _shard = new(EntityMachine.Definition.Version);

    public FeatureTests()
    {
        // The person has had a former life, and was put back once.
        Commit(Person, new Outcome { Deleted = true, Erases = true });
        var children = new CollectionEdits { Name = StepItems.Children, Items = { new Item { Key = Bytes("c"), Value = Bytes("?") } } };
        Commit(Person, new Outcome { State = Bytes("{}"), Collections = { children } });
        Commit(Person, new Outcome { State = Bytes("{}"), PutBack = new PutBack { ReplacesCollections = true } });
        _shard.Freeze(Person);
        _shard.Thaw(Person);
        GiveDeadLetter(Neighbour);
        GiveDeadLetter(Person);
        GiveAnswerOfStep(Neighbour);
        GiveAnswerOfStep(Person);
        GiveKeptRepeat(Neighbour);
        GiveKeptRepeat(Person);
        Fill(Neighbour);
        Fill(Person);
        Commit(Person, new Outcome { Steering = Steering.Pause });
    }

    [Fact]
    public void Each_table_has_one_feature_that_answers_for_it()
    {
        Assert.Equal(Enum.GetValues<EntityTable>().Order(), Tables.Select(table => table.Id).Order());
        Assert.All(Tables, table => Assert.Equal(table.MovesWithEntity, (byte)table.Id >= EntityKeys.FirstMovingTable));
    }

    [Fact]
    public void The_person_has_rows_in_every_table() =>
        Assert.DoesNotContain(Moving.Select(table => table.Id).Except(Transient), id => RowsOf(_shard.Machine, id) is []);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_deletion_and_an_erasure_leave_what_each_table_says(bool erases)
    {
        _shard.Wait(1);
        string[][] neighbours = AllRowsOf(_shard.Machine, Neighbour);

        Commit(Person, new Outcome { Deleted = true, Erases = erases });
        _shard.Wait(1);

        // The list of children takes a step more.
        _shard.Wait(1);

        Assert.Equal(neighbours, AllRowsOf(_shard.Machine, Neighbour));
        Assert.All(Moving.ExceptBy(Transient, table => table.Id), table =>
        {
            string[] rows = RowsOf(_shard.Machine, table.Id);
            Remains found = rows is [] ? Remains.Nothing : SecretsIn(rows).Count == 0 ? Remains.RowsWithoutData : Remains.Data;
            Remains declared = erases ? table.AfterErasure : table.AfterDeletion;
            Assert.Equal((table.Id, declared == Remains.DataUntilDelivered ? Remains.Data : declared), (table.Id, found));
        });
    }

    [Fact]
    public void No_table_has_an_erased_entity_once_its_work_has_failed_for_good_and_is_dropped()
    {
        Commit(Person, new Outcome { Deleted = true, Erases = true });
        _shard.Wait(1);
        while (_shard.Plan() is [_, ..] attempts)
        {
            attempts.ForEach(attempt => _shard.End(attempt, AttemptResult.Dead("secret-reason!")));
        }

        _shard.ChangeDead(DeadLetterAction.Drop);
        Assert.Empty(AllRowsOf(_shard.Machine).SelectMany(SecretsIn));
        Assert.Equal(0, _shard.Machine.Erasures.Pending);
        Assert.DoesNotContain(Tables, table => table.AfterErasure == Remains.Data);
    }

    [Fact]
    public void An_export_has_the_data_of_the_tables_that_say_so()
    {
        using var state = new MemoryStream();
        using (ReplicatedStateCapture capture = _shard.State.Capture(default))
        {
            capture.WriteTo(state);
        }

        var manifest = new BackupManifest("", default, [new BackupGroup(_shard.State.Applied.Group, "", "", default, default)]);
        List<byte> export = [];
        BackupStates.Read(
            new BackupSections("", manifest, _ => new MemoryStream(state.ToArray())),
            Bytes(Person),
            entity => export.AddRange(
                FrozenEntities.PagesOf(entity.Contents).Append<IMessage>(entity.Row)
                    .SelectMany(part => part.ToByteArray())));
        HashSet<string> exported = SecretsIn([Encoding.Latin1.GetString([.. export])]);

        string[] declared = [.. Moving.Where(table => table.IsExported).SelectMany(table => RowsOf(_shard.Machine, table.Id))];
        IEnumerable<string> expected = SecretsIn(declared).Except([ReplyInRow]);
        Assert.Equal(expected.Order(StringComparer.Ordinal), exported.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Putting_a_state_back_replaces_the_data_of_the_tables_that_say_so()
    {
        Dictionary<EntityTable, HashSet<string>> before = Moving.ToDictionary(table => table.Id, SecretsOf);
        var earlier = new EntityRow { Key = Bytes(Person), Version = 1, State = Bytes("""{"name":"earlier"}""") };

        _shard.PutBack([new BackupEntity(earlier, EntityContents.None)], id: 7);
        _shard.Wait(1);

        Assert.All(Moving, table => Assert.True(
            table.IsPutBack ? SecretsOf(table).IsSubsetOf([ReplyInRow]) : SecretsOf(table).IsSupersetOf(before[table.Id]), $"{table.Id}"));

        HashSet<string> SecretsOf(Table table) => SecretsIn(RowsOf(_shard.Machine, table.Id));
    }

    [Fact]
    public void A_split_and_a_merge_move_every_row_with_its_entity()
    {
        string[][] before = AllRowsOf(_shard.Machine);
        var other = new EntityMachine(new StateStore());

        MovePerson(_shard.Machine, other);
        Assert.All(AllRowsOf(_shard.Machine), Assert.Empty);
        Assert.Equal(before, AllRowsOf(other));

        MovePerson(other, _shard.Machine);
        Assert.Equal(before, AllRowsOf(_shard.Machine));
        Assert.Equal((2, 2), (_shard.Machine.Tables.Catalog.Rows[0].Entities, _shard.Machine.Tables.Catalog.Rows[0].Timers));
    }

    [Fact]
    public void A_field_that_an_outcome_gains_needs_a_later_version_and_counts_as_an_effect()
    {
        IEnumerable<FieldDescriptor> later = Outcome.Descriptor.Fields.InFieldNumberOrder()
            .Where(field => field.FieldNumber >= Outcome.CollectionsFieldNumber && field.FieldNumber != Outcome.ErasesFieldNumber);

        Assert.All(later, field =>
        {
            // The field with an empty value, or with the number 1.
            bool isNumber = field.FieldType is not (FieldType.Message or FieldType.String or FieldType.Bytes);
            using var bytes = new MemoryStream();
            using var output = new CodedOutputStream(bytes);
            output.WriteTag(field.FieldNumber, isNumber ? WireFormat.WireType.Varint : WireFormat.WireType.LengthDelimited);
            output.WriteUInt32(isNumber ? 1u : 0u);
            output.Flush();
            Outcome outcome = Outcome.Parser.ParseFrom(bytes.ToArray());

            Assert.True(EntityRequests.VersionOf(new EntityRequest { Commit = new Commit { Outcomes = { outcome } } }) > 1, field.Name);
            Assert.True(outcome.HasEffect(), field.Name);
        });
    }

    [Fact]
    public void A_backup_has_every_row() => Assert.Equal(AllRowsOf(_shard.Machine), AllRowsOf(_shard.Restore(incarnation: 8).Machine));

    [Fact]
    public void The_machine_counts_as_built_in_so_its_digests_compare_across_builds()
    {
        Assert.Equal(0UL, StateContent.Of(_shard.Machine).Build);
        Assert.Null(MachineLayout.Of(_shard.Machine));
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static Message MessageWith(string secret) => new() { Name = "Note", Json = Bytes(secret) };

    private static HashSet<string> SecretsIn(string[] rows) => [.. rows.SelectMany(row => Secret().Matches(row)).Select(match => match.Value)];

    private static string[][] AllRowsOf(EntityMachine machine, string entity = Person) =>
        Array.ConvertAll(Moving, table => RowsOf(machine, table.Id, entity));

    /// <summary>The keys and values of an entity's rows.</summary>
    private static string[] RowsOf(EntityMachine machine, EntityTable table, string entity = Person)
    {
        List<string> rows = [];
        for (StoreCursor row = machine.Tables.Scan(table); row.MoveNext();)
        {
            if (row.Key.IndexOf(Bytes(entity).Span) >= 0)
            {
                rows.Add($"{Encoding.Latin1.GetString(row.Key)} {Encoding.Latin1.GetString(row.Value)}");
            }
        }

        return [.. rows];
    }

    private static void MovePerson(EntityMachine giver, EntityMachine taker)
    {
        using var bytes = new MemoryStream();
        using (IStateCapture part = giver.Partition(KeyRange.TryCreate(KeyPoint.At(SpaceKey.OfText("t/m")), null)!.Value, ShardingKind.Ordered))
        {
            part.WriteTo(bytes);
        }

        bytes.Position = 0;
        taker.Absorb(bytes);
    }

    [GeneratedRegex("secret-[a-z]+!", RegexOptions.NonBacktracking)]
    private static partial Regex Secret();

    private void GiveDeadLetter(string entity)
    {
        var mail = new Send { Destination = "mail", Message = MessageWith("secret-dead!"), LimitKey = "secret-tenant!" };
        Commit(entity, new Outcome { State = Bytes("""{"name":"secret-first!"}""") });
        Commit(entity, new Outcome { State = Bytes(LargeState), Sends = { mail } });
        AttemptResult refused = AttemptResult.Dead("Refused.");
        refused.Settlement.ProgressRun = 1;
        _shard.End(Assert.Single(_shard.Plan()), refused);
        _shard.Plan();
    }

    private void GiveAnswerOfStep(string entity)
    {
        var call = new Send { Destination = "rates", Message = new Message { Name = "Rate", StepTag = 1 }, WantsAnswer = true, Name = "rate" };
        Commit(entity, new Outcome { Sends = { call, new Send { Cancel = call.Name } } });
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Dead("The step throws."));
        _shard.Plan();
    }

    private void GiveKeptRepeat(string entity)
    {
        var firstRun = new TimeRange { From = TestShard.Start, To = TestShard.Start };
        var repeat = new Send { Entity = Bytes("t/other"), Message = MessageWith("secret-repeat!") };
        Commit(entity, new Outcome { Origin = new Origin { FirstRun = firstRun }, Sends = { repeat } });
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Done());
        _shard.Plan();
    }

    /// <summary>A new feature stores a text of the form "secret-word!" here.</summary>
    private void Fill(string entity)
    {
        var question =
            new Send { Entity = Bytes("t/other"), Message = MessageWith("secret-question!"), WantsAnswer = true };
        var call = new Send { Destination = "cards", Message = MessageWith("secret-message!"), Name = "pay", Deadline = TestShard.Start + 60_000 };
        var item = new Item { Key = Bytes("k"), Value = Bytes("secret-item!") };
        Commit(entity, new Outcome
        {
            Patch = PatchOf(LargeState, count: 1),
            Origin = new Origin { Receipt = Bytes("kfirst") },
            Reply = new CallReply { Json = Bytes("secret-key!") },
            Events = { MessageWith("secret-event!") },
            Timers = { new TimerRow { Name = "later", Due = TestShard.Start + 60_000, Message = MessageWith("secret-timer!") } },
            Collections = { new CollectionEdits { Name = "kept", Items = { item } }, new CollectionEdits { Name = "cleared", Items = { item } } },
            Sends = { call, new Send(call) { Name = "" }, new Send(question) { WantsAnswer = false, Questions = { question } } },
        });
        Commit(entity, new Outcome
        {
            Patch = PatchOf(LargeState.Replace(":0", ":1", StringComparison.Ordinal), count: 2),
            Origin = new Origin { Caller = 1, Sequence = 1, SentAt = TestShard.Start },
            Reply = new CallReply { Json = Bytes($"{ReplyInRow}{new string(' ', 300)}") },
            Collections = { new CollectionEdits { Name = "cleared", Clears = true } },
        });

        static ByteString PatchOf(string state, int count) =>
            ByteString.CopyFrom(StatePatch.TryCreate(Bytes(state).Span, Bytes($"{state[..^2]}{count}}}").Span, maxBytes: 100));
    }

    private void Commit(string entity, Outcome outcome)
    {
        ulong version = _shard.Machine.Tables.RowOf(Bytes(entity).Span).Version;
        var commit = new Commit
        {
            ExpectedVersion = version,
            Version = version + 1,
            Outcomes = { outcome },
            Indexes = { "name" },
            OrderedIndexes = { SortKeys.NameOf([(SortKind.Text, "name")]) },
        };
        Assert.Equal(Verdict.Done, _shard.Apply(new EntityRequest { Key = Bytes(entity), Commit = commit }));
    }
}
