using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Feed;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Patches;

/// <summary>Watchers get whole states, although the log and the feed hold only what has changed.</summary>
public sealed class PatchedFeedTests
{
    private readonly TestShard _shard = new(EntityVersions.Release04);
    private readonly Dictionary<string, ByteString> _states = [];
    private readonly List<(string Entity, ByteString State)> _changes = [];

    [Fact]
    public void The_feed_gives_every_state_through_patches_whole_states_and_deletions()
    {
        var random = new Random(2);
        for (int i = 0; i < 1000; i++)
        {
            string entity = $"a/{random.Next(3)}";
            Change(entity, random.Next(100) switch
            {
                0 when _states.GetValueOrDefault(entity) is { IsEmpty: false } => ByteString.Empty,
                1 => StateOf(i, size: 10),
                2 => StateOf(i, size: 1000),
                _ => StateOf(i, size: 5000),
            });
        }

        Assert.Equal(_changes, ReadFeed(afterClock: 0));
    }

    [Fact]
    public void The_feed_grows_by_the_changes_and_frees_all_of_them()
    {
        for (int i = 0; i < 640; i++)
        {
            Change("a/1", StateOf(i, size: 50_000));
        }

        Assert.InRange(_shard.Machine.Tables.FeedBytes, 1, 640 * 50_000 / 40);
        for (int i = 0; i < 50; i++)
        {
            Change("a/2", StateOf(i, size: 200_000, filler: (char)('a' + (i % 2))));
        }

        Change("a/1", StateOf(-1, size: 50_000));
        Assert.False(_shard.Machine.Tables.Scan(EntityTable.PastStates).MoveNext());
        long counted = _shard.Machine.Tables.FeedBytes;
        _shard.Machine.Tables.Recount();
        Assert.Equal(counted, _shard.Machine.Tables.FeedBytes);
        List<(string, ByteString)> kept = ReadFeed(_shard.Machine.Tables.Catalog.Rows[0].TrimmedThrough);
        Assert.Equal(_changes.TakeLast(kept.Count), kept);
    }

    [Fact]
    public void A_large_state_is_stored_once_and_leaves_nothing_behind()
    {
        ByteString first = StateOf(0, size: 50_000);
        Change("a/1", first);
        Change("a/1", StateOf(1, size: 50_000));

        Assert.Equal(first.ToByteArray(), Assert.Single(ValuesIn(EntityTable.Bases)));
        Assert.InRange(Assert.Single(ValuesIn(EntityTable.Entities)).Length, 1, 100);
        ScanPage page = EntityQueries.Scan(_shard.Machine.Tables, new Scan { Prefix = ByteString.CopyFromUtf8("a/"), Limit = 1 });
        Assert.Equal(_states["a/1"], Assert.Single(page.Rows).State);

        Change("a/1", ByteString.Empty);
        Assert.Empty(ValuesIn(EntityTable.Bases));

        IEnumerable<byte[]> ValuesIn(EntityTable table)
        {
            for (StoreCursor row = _shard.Machine.Tables.Scan(table); row.MoveNext();)
            {
                yield return row.Value.ToArray();
            }
        }
    }

    [Fact]
    public void A_patch_for_other_bytes_is_refused_and_changes_nothing()
    {
        Change("a/1", StateOf(1, size: 2000));
        var outcome = new Outcome { State = StateOf(2, size: 2000, filler: 'y') };
        outcome.FitTo(EntityVersions.Release04, before: StateOf(1, size: 2000, filler: 'y'));
        var context = new ApplyContext { MachineVersion = EntityVersions.Release04 };

        MachineOutcome result = _shard.Machine.Apply(context, RequestOf("a/1", outcome).ToByteArray(), new System.Buffers.ArrayBufferWriter<byte>());

        Assert.Equal(MachineOutcome.Refused, result);
        Assert.Equal(_changes, ReadFeed(afterClock: 0));
        Assert.Equal(EntityVersions.Release04, _shard.Machine.VersionOfCommand(RequestOf("a/1", outcome).ToByteArray()));
    }

    private static ByteString StateOf(int number, int size, char filler = 'x') =>
        ByteString.CopyFromUtf8($$"""{"number":{{number}},"text":"{{new string(filler, size)}}"}""");

    private EntityRequest RequestOf(string entity, Outcome outcome)
    {
        var key = ByteString.CopyFromUtf8(entity);
        ulong version = _shard.Machine.Tables.RowOf(key.Span).Version;
        return new EntityRequest { Key = key, Commit = new Commit { ExpectedVersion = version, Version = version + 1, Outcomes = { outcome } } };
    }

    private void Change(string entity, ByteString state)
    {
        Outcome outcome = state.IsEmpty ? new Outcome { Deleted = true } : new Outcome { State = state };
        outcome.FitTo(EntityVersions.Release04, _states.GetValueOrDefault(entity, ByteString.Empty));
        Assert.Equal(Verdict.Done, _shard.Apply(RequestOf(entity, outcome)));
        _states[entity] = state;
        _changes.Add((entity, state));
    }

    private List<(string, ByteString)> ReadFeed(ulong afterClock)
    {
        List<(string, ByteString)> read = [];
        var query =
            new ReadFeed { Tag = ByteString.CopyFromUtf8("a/"), AfterClock = afterClock, AfterGroup = ulong.MaxValue, ThroughClock = ulong.MaxValue };
        while (ChangeFeed.Read(_shard.Machine.Tables, query, omitsStates: false) is { Entries: [.., var last] } page)
        {
            read.AddRange(page.Entries.Select(entry => (entry.Stream.ToStringUtf8(), entry.Event.Data)));
            query.AfterClock = last.Clock;
        }

        return read;
    }
}
