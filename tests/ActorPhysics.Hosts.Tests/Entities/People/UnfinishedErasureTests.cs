using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Archive;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.People;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class UnfinishedErasureTests
{
    private const string Secret = "secret-address";

    [Theory]
    [BothHosts]
    public async Task A_restore_names_the_entities_of_an_erasure_until_they_are_settled_as_the_manual_says(Host host)
    {
        await using var folders = new HostCluster(Host.Standalone, nodes: 1);
        string archive = Path.Combine(folders.Folder, "archive");
        string file = $"{archive}.backup";
        string before = await EraseAfterBackupAsync(host, archive, file);

        await AssertNamedAsync(archive, "--at", before);
        await AssertNamedAsync(file, "--erasures-from", archive);
        Assert.Contains(
            "--erasures-from", (await CommandLine.RunAsync("restore", file, "--data", $"{file}.restored")).Errors);
        Assert.False(Directory.Exists($"{file}.restored"));
        Assert.True(FileSearch.Has(file, Secret));
        foreach (string time in (string[])["latest", before])
        {
            Assert.Equal(0, (await CommandLine.RunAsync("backup", file, "--from", archive, "--at", time)).ExitCode);
            Assert.False(FileSearch.Has(file, Secret));
        }

        await AssertNamedAsync(file);
        await using HostCluster restored =
            await ArchivedCluster.Restored(host, archive, before, $"{archive}-2", nodes: 1, "", Town.Register).StartAsync();
        EntityClient entities = restored.EntitiesOf(1);
        Assert.Empty((await entities.States<PersonState>().ListAsync()).Items);
        Assert.Equal(["anna", "ben"], (await entities.ReadFailuresAsync("person")).Items.Select(each => each.Id).Order(StringComparer.Ordinal));
        Assert.Contains("person/ben", (await restored.RunAsync("health")).Output);

        string state = (await CommandLine.RunAsync("entities", "get", "person", "anna", "--backup", archive, "--at", before, "--with-erased")).Output;
        await restored.SucceedsAsync("entities", "put", "person", "anna", state, "--with-erased");
        await entities.Get<Person>("anna").AskAsync(new KeepOnlyName());
        Assert.Contains("person/anna", (await restored.RunAsync("health")).Output);
        await restored.SucceedsAsync("outbox", "drop", "--destination", "$erasures", "--reason", "person/anna was");

        Assert.True(await entities.States<PersonState>().GetAsync("anna") is { Name: "earlier", Email: null });
        Assert.DoesNotContain("erasures", (await restored.RunAsync("health")).Output);
    }

    /// <summary>Returns a time before the erasures.</summary>
    private static async Task<string> EraseAfterBackupAsync(Host host, string archive, string file)
    {
        await using HostCluster cluster = await ArchivedCluster.New(host, archive, nodes: 1, register: Town.Register).StartAsync();
        EntityClient entities = cluster.EntitiesOf(1);
        await cluster.UntilEntitiesAreCurrentAsync();
        await entities.Get<Person>("anna").AskAsync(new Keep(Place.Email, Secret));
        await entities.Get<Person>("anna").AskAsync(new Keep(Place.State, "earlier"));
        await entities.Get<Person>("cleo").AskAsync(new Keep(Place.State, Secret));
        await cluster.SucceedsAsync("backup", file);
        string before = await cluster.UntilArchivedAsync();
        await entities.Get<Person>("anna").AskAsync(new Keep(Place.State, "later"));
        await entities.Get<Person>("cleo").AskAsync(new Forget());
        await entities.TransactAsync(async transaction =>
        {
            await transaction.Get<Person>("anna").AskAsync(new KeepOnlyName());
            await transaction.Get<Person>("ben").AskAsync(new Keep(Place.State, "heir"));
        });
        await cluster.UntilArchivedAsync();
        return before;
    }

    private static async Task AssertNamedAsync(params string[] source)
    {
        string report = (await CommandLine.RunAsync(["restore", .. source, "--verify"])).Output;
        Assert.Contains("to finish: person/anna", report);
        Assert.Contains("person/ben", report);
        Assert.DoesNotContain("cleo", report);
    }
}
