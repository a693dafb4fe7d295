using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Ports;
using Akka;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests.Nodes;

public sealed class JournalRegistrySpecs : TestKit
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(1);
    private static readonly GroupId Main = new(1);
    private static readonly NodeOptions Options = NodeOptions.FromText(
        """actorphysics { cluster { id = specs, nodes = [ { id = 1, name = n1, address = "127.0.0.1:7101" } ] }, node { id = 1, data-dir = unused } }""", "specs");

    [Fact]
    public void An_old_page_that_names_a_successor_retires_the_founder()
    {
        var registry = new JournalRegistry(Options, [Page(Main, resident: 5, highest: 5)]);

        Assert.Equal([(1, HostingState.Retired), (5, HostingState.Hosted)], StatesIn(registry));
    }

    [Fact]
    public void Old_pages_keep_removed_replicas_retired_and_ended_groups_ended()
    {
        (GroupId moved, GroupId ended) = (new GroupId(1UL << 40), new GroupId(1UL << 41));

        var registry = new JournalRegistry(Options, [Page(moved, 2, 2), Page(moved, 6, 6), Page(moved, 0, 6), Page(ended, 3, 3), Page(ended, 0, 3, new GroupIncarnation(9))]);

        Assert.Equal([(2, HostingState.Retired), (6, HostingState.Retired)], StatesIn(registry));
        Assert.Equal(new GroupIncarnation(9), registry.Of(ended).End?.Incarnation);
    }

    [Fact]
    public async Task The_write_after_a_failed_one_replaces_whatever_the_journal_took()
    {
        var registry = new JournalRegistry(Options, [Page(Main, resident: 0, highest: 1)]);
        registry.Open(TestActor);
        Task failed = HostAsync(registry, 5);
        Assert.False((await ExpectMsgAsync<RegistryChanged>(Deadline)).ReplacesAll);
        registry.Close("the database is gone");
        await Assert.ThrowsAsync<IOException>(() => failed);

        registry.Open(TestActor);
        Task written = HostAsync(registry, 6);
        RegistryChanged change = await ExpectMsgAsync<RegistryChanged>(Deadline);
        LastSender.Tell(Done.Instance, TestActor);
        await written;

        Assert.True(change.ReplacesAll);
        Assert.Equal([(1, HostingState.Retired), (6, HostingState.Hosted)], StatesIn(new JournalRegistry(Options, [change])));
    }

    private static Task HostAsync(ReplicaRegistry registry, ulong replica) =>
        Task.Run(() => registry.Write(new HostingEntry(new JournalStreamId(Main, new ReplicaId(replica)), HostingState.Hosted, "")));

    private static PageWritten Page(GroupId group, ulong resident, ulong highest, GroupIncarnation? end = null) =>
        new(group, new HostingPage(null, new ReplicaId(resident), new ReplicaId(highest), end));

    private static List<(int, HostingState)> StatesIn(ReplicaRegistry registry) => [.. registry.Entries.Select(entry => ((int)entry.Replica.Replica.Value, entry.State))];
}
