using System.Collections.Immutable;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Ports;
using Akka;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>The registry in the Akka.Persistence journal, written through a <see cref="RegistryActor"/>.</summary>
internal sealed class JournalRegistry : ReplicaRegistry
{
    private volatile Writer? _writer;
    private bool _isUncertain;

    /// <exception cref="PhysicsConfigurationException">An event was written by a later version.</exception>
    public JournalRegistry(NodeOptions options, IReadOnlyList<IPhysicsMessage> events)
    {
        Owners = events.OfType<IncarnationBegan>().Select(began => began.Owner).ToHashSet(StringComparer.Ordinal);
        foreach (IPhysicsMessage stored in events.Where(stored => stored is not IncarnationBegan))
        {
            IEnumerable<RegistryItem> items = stored switch
            {
                PageWritten page => Migrate(page, options),
                RegistryChanged change when RegistryCodec.TryDecode(change.Items.ToArray(), out ImmutableArray<RegistryItem> decoded) => decoded,
                _ => throw new PhysicsConfigurationException("The list of this node's replicas was written by a later version."),
            };

            Load(items.Select(item => WithListedAddress(item, options)));
        }
    }

    /// <summary>The actor systems that have run as this node, at whatever address.</summary>
    public IReadOnlySet<string> Owners { get; }

    public void Open(IActorRef actor) => _writer = new Writer(actor, new TaskCompletionSource<string>());

    /// <summary>Fails the pending write, and later ones until <see cref="Open"/>.</summary>
    public void Close(string reason) => _writer?.Closed.TrySetResult(reason);

    protected override void Store(IReadOnlyList<RegistryItem> changes, IEnumerable<IEnumerable<RegistryItem>> all)
    {
        // A write that failed may be in the journal all the same, so the next one replaces everything.
        var change = new RegistryChanged(RegistryCodec.Encode(_isUncertain ? [.. all.SelectMany(part => part)] : changes), ReplacesAll: _isUncertain);
        _isUncertain = true;
        Writer writer = _writer!;
        Task written = writer.Actor.Ask<Done>(change, OfflineStream.Timeout);
        if (Task.WaitAny(written, writer.Closed.Task) == 1)
        {
            throw new IOException($"The list of this node's replicas cannot be written: {writer.Closed.Task.Result}");
        }

        written.GetAwaiter().GetResult();
        _isUncertain = false;
    }

    /// <summary>At start, an address in the settings takes precedence over a stored one, unless the node was removed.</summary>
    private static RegistryItem WithListedAddress(RegistryItem item, NodeOptions options) =>
        item is NodeItem { IsRemoved: false, Node: var stored } && options.Cluster.Nodes.FirstOrDefault(node => node.Id == stored.Node) is { } listed
            ? new NodeItem(stored with { Name = listed.Name, Address = listed.Address.ToString() })
            : item;

    /// <summary>A page names only the present replica. Every other one that was here is retired.</summary>
    private List<RegistryItem> Migrate(PageWritten written, NodeOptions options)
    {
        (GroupId group, HostingPage page) = written;
        bool isFounder = options.Groups.Any(known => known.Id == group && options.MembersOf(known).Contains(options.Node.Id));
        ReplicaId[] replicas = [.. Of(group).Entries.Select(entry => entry.Replica.Replica), isFounder ? GroupFounding.ReplicaOn(options.Node.Id) : default, page.Highest, page.Resident];
        List<RegistryItem> items = [.. replicas.Where(replica => !replica.IsNone).Select(replica => replica == page.Resident
            ? new HostingEntry(new JournalStreamId(group, replica), HostingState.Hosted, "")
            : new HostingEntry(new JournalStreamId(group, replica), page.End is null ? HostingState.Retired : HostingState.Discarded, "it was removed from its group"))];
        if (page.End is { } incarnation)
        {
            items.Add(new GroupEnd(group, incarnation, "the config group retired it"));
        }
        else if (page.Charter is { } charter)
        {
            items.Add(new CharterItem(charter));
        }

        return items;
    }

    private sealed record Writer(IActorRef Actor, TaskCompletionSource<string> Closed);
}
