using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Entities.Types;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Collections;

/// <summary>Handlers work on a shard's rows through edits that are not committed yet, and must see what ordinary collections would hold.</summary>
public sealed class CollectionModelTests
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("club/1");
    private static readonly AsyncLocal<Func<Club, Task>> Script = new();

    private readonly EntityType _type = new(new EntityTypes(), typeof(Club), "club");
    private readonly TestShard _shard = new(EntityVersions.Release04);
    private readonly List<Outcome> _outcomes = [];
    private StoredState _state = new(ByteString.Empty);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_map_and_a_list_follow_their_models_through_commits_and_failures()
    {
        var random = new Random(3);
        SortedDictionary<string, int> map = new(StringComparer.Ordinal);
        List<long> list = [];
        for (int call = 0; call < 150; call++)
        {
            (SortedDictionary<string, int> nextMap, List<long> nextList) = (new(map, StringComparer.Ordinal), [.. list]);
            bool fails = random.Next(8) == 0;
            Exception? fault = await Record.ExceptionAsync(() => RunAsync(async club =>
            {
                for (int step = random.Next(6); step > 0; step--)
                {
                    await StepAsync(club, nextMap, nextList, random);
                }

                _ = fails ? throw new RefusedException("no") : 0;
            }));

            Assert.True(fails ? fault is RefusedException : fault is null, $"{fault}");
            (map, list) = fails ? (map, list) : (nextMap, nextList);
            if (random.Next(3) == 0)
            {
                Commit();
            }
        }
    }

    [Fact]
    public async Task One_more_item_takes_few_bytes_and_a_deletion_frees_all_in_steps()
    {
        await RunAsync(club => Do(() => Enumerable.Range(0, 5000).ToList().ForEach(each => club.Ledger.Add(each))));
        Commit();
        ulong version = _shard.Machine.Tables.RowOf(Key.Span).Version;
        await RunAsync(club => Do(() => club.Ledger.Add(7)));
        Assert.InRange(_outcomes[0].CalculateSize(), 1, 40);
        Commit();
        Assert.NotEqual(version, _shard.Machine.Tables.RowOf(Key.Span).Version);

        await RunAsync(club => Do(club.End));
        await RunAsync(club => Do(() => club.Ledger.Add(1)));
        Commit();
        int steps = 0;
        for (; _shard.Machine.NextDue != LogTime.Never; steps++)
        {
            _shard.Wait(0);
        }

        Assert.InRange(steps, 5, 6);
        Assert.Equal(1, _shard.Machine.Tables.Store.Fork().DeleteRange("c"u8, "d"u8));
        await RunAsync(async club => Assert.Equal([1], await club.Ledger.ReadAsync().ToListAsync()));
    }

    [Fact]
    public async Task A_read_after_another_commit_fails_rather_than_mix_two_versions()
    {
        await RunAsync(club => Do(() => club.Ledger.Add(1)));
        Commit();
        StoredState outdated = _state;
        await RunAsync(club => Do(() => club.Ledger.Set(0, 2)));
        Commit();
        _state = outdated;

        await Assert.ThrowsAsync<EntityException>(() => RunAsync(async club => await club.Ledger.GetAsync(0)));
        Assert.True(outdated.Items!.HasFailedRead);
    }

    [Fact]
    public async Task An_item_of_a_later_build_can_be_read_and_removed_but_not_changed()
    {
        await RunAsync(club => Do(() => club.Members.Set("anna", new Member())));
        _outcomes[0].Collections[0].Items[0].Value = ByteString.CopyFromUtf8("""{"visits":1,"title":"Dr"}""");
        Commit();

        await RunAsync(async club => Assert.Equal(1, (await club.Members.GetAsync("anna"))!.Visits));
        EntityException refusal =
            await Assert.ThrowsAsync<EntityException>(() => RunAsync(async club => (await club.Members.GetAsync("anna"))!.Visits++));
        Assert.Contains("'title'", refusal.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<EntityException>(() => RunAsync(async club => club.Members.Set("ann", (await club.Members.GetAsync("anna"))!)));
        await RunAsync(club => Do(() => club.Members.Remove("anna")));
    }

    [Fact]
    public async Task A_new_member_with_a_random_first_value_keeps_the_value_that_was_read()
    {
        await RunAsync(club => Do(() => club.Guests.Add(new Guest())));
        _outcomes[0].Collections[0].Items[0].Value = ByteString.CopyFromUtf8("{}");
        Commit();

        Guid first = default;
        await RunAsync(async club => first = (await club.Guests.GetAsync(0)).Token);
        Commit();
        await RunAsync(async club => Assert.Equal(first, (await club.Guests.GetAsync(0)).Token));
    }

    [Fact]
    public async Task An_enumeration_of_several_pages_leaves_out_what_the_handler_adds_meanwhile()
    {
        await RunAsync(club => Do(() => Enumerable.Range(0, 600).ToList().ForEach(each => club.Ledger.Add(each))));
        Commit();

        await RunAsync(async club =>
        {
            await foreach (long line in club.Ledger.ReadAsync().Take(5000))
            {
                club.Ledger.Add(-line);
            }

            Assert.Equal(1200, club.Ledger.Count);
        });
    }

    [Fact]
    public async Task Many_small_collections_are_freed_in_one_step()
    {
        for (int i = 0; i < 100; i++)
        {
            await RunAsync(club => Do(() =>
            {
                club.Ledger.Clear();
                club.Ledger.Add(1);
            }));
        }

        Commit();
        _shard.Wait(0);
        Assert.Equal(LogTime.Never, _shard.Machine.NextDue);
        Assert.Equal(1, _shard.Machine.Tables.Store.Fork().DeleteRange("c"u8, "d"u8));
    }

    [Fact]
    public async Task The_tester_shows_the_collections_and_only_a_value_makes_the_entity_exist()
    {
        var tester = new EntityTester<Club, ClubState>();
        Script.Value = club => Do(() => club.Members.Remove("anna"));
        await tester.AskAsync(new Go());
        Assert.Null(tester.State);

        Script.Value = club => Do(() => club.Members.Set("anna", new Member { Visits = 2 }));
        await tester.AskAsync(new Go());
        Script.Value = async club => club.Ledger.Add(++(await club.Members.GetAsync("anna"))!.Visits);
        await tester.AskAsync(new Go());

        Assert.NotNull(tester.State);
        Assert.Equal((3, 3), (tester.MapOf<Member>("members")["anna"].Visits, Assert.Single(tester.ListOf<long>("ledger"))));
        Assert.Throws<ArgumentException>(() => tester.ListOf<long>("members"));
    }

    [Theory]
    [InlineData(typeof(NamedByState), "must only name its collection")]
    [InlineData(typeof(NamedTwice), "Another one is named 'a'")]
    public void A_wrong_declaration_is_refused_at_the_start(Type entity, string error) => Assert.Contains(
        error, Assert.Throws<NotSupportedException>(() => new EntityType(new EntityTypes(), entity, "a")).Message, StringComparison.Ordinal);

    private static Task Do(Action action)
    {
        action();
        return Task.CompletedTask;
    }

    private static async Task StepAsync(Club club, SortedDictionary<string, int> map, List<long> list, Random random)
    {
        string key = $"k{random.Next(900)}";
        switch (random.Next(40))
        {
            case 0:
                club.Members.Clear();
                map.Clear();
                break;
            case 1:
                club.Ledger.Clear();
                list.Clear();
                break;
            case < 10:
                for (int left = random.Next(400); left > 0; left--)
                {
                    key = $"k{random.Next(900)}";
                    club.Members.Set(key, new Member { Visits = map[key] = random.Next(9) });
                }

                break;
            case < 15:
                foreach (string removed in map.Keys.Where(_ => random.Next(3) == 0).Append(key).ToArray())
                {
                    club.Members.Remove(removed);
                    map.Remove(removed);
                }

                break;
            case < 20 when await club.Members.GetAsync(key) is var member:
                Assert.Equal(map.TryGetValue(key, out int visits) ? visits : null, member?.Visits);
                _ = member is null ? 0 : map[key] = ++member.Visits;
                break;
            case < 28:
                Assert.Equal(map.Count, await club.Members.CountAsync());
                Assert.Equal(
                    map.Where(each => string.CompareOrdinal(each.Key, key) > 0).Select(each => (each.Key, each.Value)),
                    (await club.Members.ReadAsync(after: key).ToListAsync()).Select(each => (each.Key, each.Value.Visits)));
                break;
            case < 34:
                for (int left = random.Next(300); left > 0; left--)
                {
                    list.Add(random.Next());
                    club.Ledger.Add(list[^1]);
                }

                break;
            default:
                int index = random.Next(list.Count);
                if (list.Count > 0)
                {
                    club.Ledger.Set(index, list[index] = await club.Ledger.GetAsync(index) + 1);
                }

                Assert.Equal(list.Count, club.Ledger.Count);
                Assert.Equal(list.Skip(index / 2), await club.Ledger.ReadAsync(index / 2).ToListAsync());
                break;
        }
    }

    private async Task RunAsync(Func<Club, Task> script)
    {
        Script.Value = script;
        var services = new HandlerServices(Application: null, TimeProvider.System);
        (Outcome outcome, _state) = await _type.RunAsync("1", _state, _type.HandlerOf(new Go()).Encode(new Go()), services);
        _outcomes.Add(outcome);
    }

    private void Commit()
    {
        EntityTables tables = _shard.Machine.Tables;
        var commit =
            new Commit { ExpectedVersion = tables.RowOf(Key.Span).Version, Version = _shard.State.Applied.Index.Value, Outcomes = { _outcomes } };
        Assert.Equal(Verdict.Done, _shard.Apply(new EntityRequest { Key = Key, Commit = commit }));
        _outcomes.Clear();
        EntityRow row = tables.RowOf(Key.Span);
        _state = new StoredState(row.State, Items: EntityItems.Of(row, read => Task.Run(() => ItemRows.Read(tables, Key.Span, read))));
    }

    public sealed record Go;

    public sealed class ClubState
    {
        public string Name { get; set; } = "";
    }

    public sealed class Member
    {
        public int Visits { get; set; }
    }

    public sealed class Guest
    {
        public Guid Token { get; set; } = Guid.NewGuid();
    }

    public sealed class Club : Entity<ClubState>
    {
        public DurableMap<Member> Members => MapOf<Member>("members");

        public DurableList<long> Ledger => ListOf<long>("ledger");

        public DurableList<Guest> Guests => ListOf<Guest>("guests");

        public void End() => Delete();

        public Task HandleAsync(Go go) => Script.Value!(this);
    }

    public sealed class NamedByState : Entity<ClubState>
    {
        public DurableList<long> Ledger => ListOf<long>(State.Name);
    }

    public sealed class NamedTwice : Entity<ClubState>
    {
        public DurableList<long> One => ListOf<long>("a");

        public DurableMap<long> Other => MapOf<long>("a");
    }
}
