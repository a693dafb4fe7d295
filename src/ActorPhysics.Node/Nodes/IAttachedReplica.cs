using ActorPhysics.Actors.Ports;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>A replica that runs itself on the loop and storage that a host lends it: of a causal space or a Byzantine group.</summary>
internal interface IAttachedReplica
{
    string Name { get; }

    JournalStreamId Stream { get; }

    /// <summary>Set by the host, to hear of the end and of the fault that caused it, if any.</summary>
    Action<Exception?>? OnEnded { get; set; }

    /// <summary>Called by the host when the storage is open.</summary>
    void Attach(IEventLoop loop, IJournal journal, ISnapshotStore snapshots);

    /// <summary>Called by the host when the loop that it attached has ended.</summary>
    void Detach(string reason, bool mayRestart);
}
