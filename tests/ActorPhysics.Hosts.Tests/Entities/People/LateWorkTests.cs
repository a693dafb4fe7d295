using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Archive;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.People;

/// <summary>Nothing from before an erasure brings the entity back.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LateWorkTests
{
    [Theory]
    [BothHosts]
    public async Task A_pending_call_is_made_and_its_answer_stores_nothing_but_may_call_once_more(Host host)
    {
        await using Town town = await Town.StartAsync(host);
        await town.KeepAsync("anna", Place.HangingCall, "refundable");
        await town.KeepAsync("ben", Place.HangingCall, "ben's");
        await town.ForgetAsync("anna");
        await town.Entities.Get<Person>("ben").AskAsync(new Forget(NewName: "anonymous"));
        await town.Entities.States<PersonState>().WaitUntilAsync("ben", state => state.Name == "anonymous");

        town.OpenProvider();
        await town.UntilDeliveredAsync();

        Assert.Equal(["ben's", "refundable", "refundable back"], town.Payments.Select(each => each.Card).Order(StringComparer.Ordinal));
        Assert.Null(await town.NameOfAsync("anna"));
        Assert.Equal("anonymous", await town.NameOfAsync("ben"));
        Assert.Empty(await town.Entities.Events<Said>("person").HistoryAsync("anna").ToListAsync());

        await town.KeepAsync("anna", Place.HangingCall, "new");
        await town.UntilDeliveredAsync();
        Assert.Equal("paid by new", await town.NameOfAsync("anna"));
    }

    [Fact]
    public async Task An_erasure_cancels_the_pending_calls_if_it_is_asked_to()
    {
        await using Town town = await Town.StartAsync(Host.Standalone);
        await town.Cluster.SucceedsAsync("outbox", "pause", "cards");
        await Task.WhenAll(Enumerable.Range(0, 200).Select(i => town.KeepAsync("anna", i < 5 ? Place.NamedCall : Place.HangingCall, $"{i}")));
        await town.KeepAsync("ben", Place.HangingCall, "ben's");

        await town.ForgetAsync("anna", cancelsCalls: true);
        town.OpenProvider();
        await town.Cluster.SucceedsAsync("outbox", "resume", "cards");
        await town.UntilDeliveredAsync();

        Assert.Equal("ben's", Assert.Single(town.Payments).Card);
        Assert.Null(await town.NameOfAsync("anna"));
    }

    [Fact]
    public async Task An_earlier_message_of_another_entity_becomes_a_dead_letter_and_an_own_dead_letter_is_not_requeued()
    {
        await using Town town = await Town.StartAsync(Host.Standalone);
        await town.KeepAsync("anna", Place.DeadCall, "anna@example.com");
        await town.UntilDeliveredAsync();
        Person.Stuck["hello!"] = true;
        await town.Entities.Get<Person>("ben").AskAsync(new Tell("anna", "hello!", new Keep(Place.State, "Anna")));
        long sent = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await HostCluster.UntilAsync(() => Task.FromResult(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() > sent));

        await town.ForgetAsync("anna");
        Person.Stuck.Remove("hello!", out _);
        await town.UntilDeliveredAsync();

        Assert.Null(await town.NameOfAsync("anna"));
        Assert.DoesNotContain("example.com", (await town.Cluster.RunAsync("outbox", "--dead", "--json")).Output);
        Assert.StartsWith("1 ", await town.Cluster.SucceedsAsync("outbox", "requeue", "--all"), StringComparison.Ordinal);
        await town.UntilDeliveredAsync();
        Assert.Equal("Anna", await town.NameOfAsync("anna"));
        Assert.StartsWith("1 ", await town.Cluster.SucceedsAsync("outbox", "drop", "--reason", "its data is erased"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_transaction_loses_its_result_and_another_tenant_with_the_same_key_keeps_its_own()
    {
        await using Town town = await Town.StartAsync(Host.Standalone);
        await ReadAsync("acme", "anna");
        await ReadAsync("zenith", "ben");

        await town.ForgetAsync("anna");
        await town.UntilDeliveredAsync();

        Assert.Contains("has been erased", (await Assert.ThrowsAnyAsync<RequestException>(() => ReadAsync("acme", "anna"))).Message);
        Assert.Equal("ben", await ReadAsync("zenith", "ben"));
        Assert.Equal("cleo", await ReadAsync("third", "cleo"));

        async Task<string> ReadAsync(string tenant, string id)
        {
            using IDisposable owner = RequestValues.Set("tenant", tenant);
            return await town.Entities.TransactAsync("key", "", each => each.Get<Person>(id).AskAsync(new Keep(Place.Reply, id)));
        }
    }

    [Fact]
    public async Task An_import_brings_an_erased_entity_back_only_on_request_and_repairs_its_successor()
    {
        await using Town town = await Town.StartAsync(Host.Standalone);
        await town.KeepAsync("anna", Place.State, "Anna");
        string former = await town.ExportAsync();
        await town.ForgetAsync("anna");

        Assert.Contains("It was erased at", (await town.Cluster.RunAsync("entities", "import", former, "--force", "--dry-run")).Errors);
        Assert.Contains("It was erased at", (await town.Cluster.RunAsync("entities", "put", "person", "anna", "{}")).Errors);
        await town.KeepAsync("anna", Place.State, "anonymous");
        Assert.Contains("It was erased at", (await town.Cluster.RunAsync("entities", "import", former, "--force")).Errors);

        string later = await town.ExportAsync();
        await town.KeepAsync("anna", Place.Deletion, "");
        await town.Cluster.SucceedsAsync("entities", "import", later, "--force");
        Assert.Equal("anonymous", await town.NameOfAsync("anna"));
        await town.Cluster.SucceedsAsync("entities", "import", former, "--force", "--with-erased", "--again");
        Assert.Equal("Anna", await town.NameOfAsync("anna"));
    }

    [Theory]
    [BothHosts]
    public async Task A_restore_to_an_earlier_time_repeats_the_later_erasures_unless_it_is_told_not_to(Host host)
    {
        await using var folders = new HostCluster(Host.Standalone, nodes: 1);
        string archive = Path.Combine(folders.Folder, "archive");
        string before;
        await using (HostCluster first = await ArchivedCluster.New(host, archive, nodes: 1, register: Town.Register).StartAsync())
        {
            EntityClient entities = first.EntitiesOf(1);
            await first.UntilEntitiesAreCurrentAsync();
            await entities.Get<Person>("cleo").AskAsync(new Forget());
            await Task.WhenAll(((string[])["anna", "ben", "cleo"]).Select(id => entities.Get<Person>(id).AskAsync(new Keep(Place.Email, id))));
            before = await first.UntilArchivedAsync();
            await entities.Get<Person>("anna").AskAsync(new Forget());
            await entities.Get<Person>("ben").AskAsync(new Keep(Place.Deletion, ""));
            await new ControlClient(await first.ConnectAsync()).MergeIntoAsync("entities", 2);
            await first.UntilArchivedAsync();
            Assert.Contains("archive: will be clean by", (await first.RunAsync("entities", "scrub")).Output);

            await File.WriteAllTextAsync(Path.Combine(archive, "_partial", "left.partial"), "anna");
            string report = $"{await first.RunAsync("entities", "scrub", "--status")}";
            Assert.Matches("archive: not clean: .*temporary files", report);
            Assert.DoesNotContain("0.4.0", report);
        }

        string[] get = ["entities", "get", "person", "anna", "--backup", archive, "--at", before];
        Assert.Contains("has been erased since", (await CommandLine.RunAsync(get)).Errors);
        Assert.Contains("anna", (await CommandLine.RunAsync([.. get, "--with-erased"])).Output);
        Assert.Equal(["ben", "cleo"], await RestoreAsync("off"));
        Assert.Equal(["anna", "ben", "cleo"], await RestoreAsync("on"));

        async Task<IEnumerable<string>> RestoreAsync(string erased)
        {
            await using HostCluster restored = await ArchivedCluster
                .Restored(host, archive, before, $"{archive}-{erased}", nodes: 1, $"cluster.restore-erased = {erased}", Town.Register).StartAsync();
            return (await restored.EntitiesOf(1).States<PersonState>().ListAsync()).Items.Keys.Order(StringComparer.Ordinal);
        }
    }
}
