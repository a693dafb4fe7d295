using ActorPhysics.Akka.Protos;
using Akka.Persistence;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>An event as its journal has stored it.</summary>
/// <param name="Manifest">That of the event adapter.</param>
/// <param name="Timestamp">0 if the journal keeps none.</param>
internal sealed record CopiedEvent(long SequenceNr, SerializedObject Payload, IReadOnlyCollection<string> Tags,
    string Manifest = "", long Timestamp = 0, string Writer = "");

/// <summary>A snapshot as its store has stored it.</summary>
internal sealed record StoredSnapshot(SnapshotMetadata Metadata, SerializedObject Payload);

/// <summary>Events in order, and the highest sequence number of their persistence id.</summary>
internal sealed record EventPage(List<CopiedEvent> Events, long Highest);
