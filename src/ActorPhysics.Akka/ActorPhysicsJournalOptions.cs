using System.Text;
using ActorPhysics.Akka.Plugins;
using Akka.Configuration;
using Akka.Persistence.Hosting;

namespace ActorPhysics.Akka;

/// <summary>
/// A journal for Akka.Hosting's <c>WithJournal</c> and for Cluster Sharding's options. It comes with the read journal <c>akka.persistence.query.journal.IDENTIFIER</c>
/// and the journal <c>IDENTIFIER-read-only</c>. Unlike <c>WithActorPhysicsPersistence</c>, it starts no node: it needs contact points or <c>WithActorPhysics</c>.
/// </summary>
public sealed class ActorPhysicsJournalOptions(bool isDefaultPlugin = true, string identifier = PluginHocon.DefaultIdentifier) : JournalOptions(isDefaultPlugin)
{
    public override string Identifier { get; set; } = identifier;

    /// <inheritdoc cref="ActorPhysicsPersistenceOptions.ContactPoints"/>
    public IList<string> ContactPoints { get; set; } = [];

    /// <inheritdoc cref="ActorPhysicsPersistenceOptions.Space"/>
    public string? Space { get; set; }

    /// <inheritdoc cref="ActorPhysicsPersistenceOptions.Shards"/>
    public int? Shards { get; set; }

    /// <inheritdoc cref="ActorPhysicsPersistenceOptions.Replicas"/>
    public int? Replicas { get; set; }

    /// <inheritdoc cref="ActorPhysicsPersistenceOptions.SequenceOffsets"/>
    public bool? SequenceOffsets { get; set; }

    protected override Config InternalDefaultConfig => PluginHocon.ReadByAkka(ActorPhysicsPersistence.JournalId);

    protected override StringBuilder Build(StringBuilder sb) =>
        base.Build(sb.AppendLine("starts-node = off")).AppendLine(PluginHocon.ReadersOf(this)).AppendJoin('\n', PluginHocon.SettingsOf(this));
}
